// The table browser.

const browse = { tables: [], name: null, prefix: '', rows: [], more: false, failed: false, asked: 0, loaded: 0 };
const tools = $('tools').elements;

const hex = (byte) => byte.toString(16).padStart(2, '0');
const decode = (base64) => Uint8Array.from(atob(base64), (sign) => sign.charCodeAt());

// Bytes that are not text become \xNN.
function text(data) {
  try {
    const read = new TextDecoder('utf-8', { fatal: true }).decode(data);
    return read.replace(/[\0-\x08\x0e-\x1f\x7f]/g, (sign) => `\\x${hex(sign.charCodeAt())}`);
  } catch {
    const sign = (byte) => byte >= 32 && byte < 127 ? String.fromCharCode(byte) : `\\x${hex(byte)}`;
    return Array.from(data, sign).join('');
  }
}

function json(data) {
  try {
    return layOut(parseExactly(text(data)));
  } catch {
    return text(data);
  }
}

const forms = { text, json, hex: (data) => Array.from(data, hex).join(' ') };

// ---- Both sources give rows with the text of their `key`, and with `bytes`, `json` or both. A recorded table has the latter.

// These routes shorten large values, but only a token that may administer can use them.
const statusRoutes = {
  tables: () => ask('/status/tables'),
  async rows(table, prefix) {
    const { rows, more } = await ask(`/status/tables/${encodeURIComponent(table)}?typed&prefix=${encodeURIComponent(prefix)}`);
    const read = (base64) => base64 && text(decode(base64));
    const shown = (row) => ({ key: read((row.json ?? row).key), bytes: decode(row.value), json: read(row.json?.value) });
    return { rows: rows.map(shown), more };
  },
};

const tableRoutes = {
  tables: () => ask('/tables?consistency=local'),
  async rows(table, prefix) {
    const recorded = (await ask('/schema?consistency=local')).tables.find(({ name }) => name === table);
    const search = prefix && `&${recorded && recorded.key !== 'text' ? 'key' : 'prefix'}=${encodeURIComponent(prefix)}`;
    const path = `/tables/${encodeURIComponent(table)}?consistency=local&limit=20${recorded ? '&typed' : ''}${search}`;
    try {
      const answer = parseExactly(await (await send(path)).text());
      const rows = fieldOf(answer, 'rows').items.map(recorded ? typedRow : plainRow);
      return { rows, more: fieldOf(answer, 'more').word === 'true' };
    } catch (error) {
      if (error.status === 400 && prefix) return { rows: [], more: false };  // a key is often malformed while it is typed
      throw error;
    }
  },
};

function typedRow(row) {
  const [key, value, previous, error] = ['key', 'value', 'previous_layout', 'error'].map((name) => fieldOf(row, name));
  return {
    key: compact(key),
    json: compact(value) + (previous ? ' (previous layout)' : '') + (error ? ` error: ${compact(error)}` : ''),
  };
}

function plainRow(row) {
  const { key, value } = JSON.parse(compact(row));
  const bytesOf = (field) => typeof field === 'string' ? new TextEncoder().encode(field) : decode(field.base64);
  return { key: text(bytesOf(key)), bytes: bytesOf(value) };
}

// ---- the list of tables, and the rows of one

function renderTables() {
  const { tables, name, rows, more, failed } = browse;
  $('tools').hidden = tables.length === 0;
  if (failed) return show('rows', html`<p>${failed.message}</p>`);
  if (tables.length === 0) {
    $('list').replaceChildren();
    if (seen.refusal) return show('rows', html`<p class="soft">There is no table that your token may read.</p>`);
    return show('rows', html`
      <p class="soft">No tables yet, or none that your token may read. The first write to one creates it:</p>
      <p><code>flotilla put greetings hello world</code></p>`);
  }

  show('list', html`
    <table>
      <thead><tr><th scope="col">Name</th><th scope="col">Rows</th></tr></thead>
      <tbody>${tables.map((table) => html`
        <tr>
          <th scope="row"><button type="button" aria-pressed="${table.name === name}">${table.name}</button></th>
          <td>${count(table.rows)}</td>
        </tr>`)}</tbody>
    </table>`);

  const form = forms[tools.form.value];
  const shownValue = (row) => !row.bytes || (row.json && form !== forms.hex) ? row.json : form(row.bytes);
  tools.form[2].disabled = rows.some((row) => !row.bytes);  // Hex
  if (rows.length === 0) {
    const why = tools.prefix.value ? `No key in ${name} begins with “${tools.prefix.value}”.` : `${name} is empty.`;
    return show('rows', html`<p class="soft">${why}</p>`);
  }
  show('rows', html`
    <table>
      <thead><tr><th scope="col">Key</th><th scope="col">Value</th></tr></thead>
      <tbody>${rows.map((row) => html`
        <tr class="${row.json ? 'typed' : ''}">
          <th scope="row"><code>${row.key}</code></th>
          <td><details><summary><code>${shownValue(row)}</code></summary></details></td>
        </tr>`)}</tbody>
    </table>
    <p class="soft">
      ${more ? `The first ${rows.length} rows. Type more of a key to see others.`
        : rows.length === 1 ? '1 row' : `${rows.length} rows`}
    </p>`);
}

// An answer is dropped if a newer question was asked meanwhile.
async function load(name = browse.name) {
  const asked = ++browse.asked;
  const prefix = tools.prefix.value;
  const member = seen.refusal || browse.limited ? tableRoutes : statusRoutes;
  browse.loaded = Date.now();
  try {
    const tables = await member.tables();
    name ??= tables[0]?.name;
    const answer = name ? await member.rows(name, prefix) : { rows: [], more: false };
    if (asked !== browse.asked) return;
    if (name !== browse.name || prefix !== browse.prefix) $('rows').replaceChildren();  // closes opened values
    Object.assign(browse, answer, { tables, name, prefix, failed: false });
  } catch (error) {
    if (error.status === 403 && member === statusRoutes) {  // the token may only monitor
      browse.limited = true;
      return load(name);
    }
    if (error.status === 401) refuse(error);
    browse.failed = error;
  }
  renderTables();
}

$('list').addEventListener('click', ({ target }) => target.matches('button') && load(target.textContent));
$('tools').addEventListener('input', ({ target }) => target.name === 'prefix' ? load() : renderTables());
$('tools').addEventListener('submit', (event) => event.preventDefault());

// What somebody reads stays as it is. With a token that is no longer valid, each request would make the browser ask for another.
function refreshTables() {
  const isWanted = !document.hidden && !$('rows').querySelector('[open]') && seen.refusal?.status !== 401;
  if (isWanted && Date.now() - browse.loaded > 5e3) load();
}
