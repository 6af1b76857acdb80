// Runs a query of the application, once or live.

const querying = {
  queries: [],    // as GET /schema describes them
  chosen: null,   // the one for which the form has fields
  running: null,  // an AbortController
};
const question = $('question').elements;

// ---- types, in the text form of the stored schema: `struct(id:u64,tags:list(text))`

function parseType(source) {
  const path = [{ parts: [] }];
  for (const [token] of source.matchAll(/[()]|[^(),]+/g)) {
    const { parts } = path.at(-1);
    if (token === '(') {
      path.push(parts.at(-1));
    } else if (token === ')') {
      path.pop();
    } else {
      const [word, name = ''] = token.split(':').reverse();
      parts.push({ word, name: decodeURIComponent(name), parts: [] });
    }
  }
  return path[0].parts[0];
}

/// Returns the JSON of the simplest value of a type, for the user to fill in.
function blankOf({ word, parts }) {
  const [, kind, size] = word.match(/^(\D*)(\d*)/);
  const list = (items) => `[${items.join(', ')}]`;
  switch (kind) {
    case 'struct': case 'named':
      return `{${parts.map((part) => `${JSON.stringify(part.name)}: ${blankOf(part)}`).join(', ')}}`;
    case 'tuple': return list(parts.map(blankOf));
    case 'array': return list(Array(Number(size)).fill(blankOf(parts[0])));
    case 'variant': return list([0, blankOf(parts[0])]);
    case 'list': case 'set': case 'map': return '[]';
    case 'optional': case 'outer': return 'null';
    case 'text': case 'bytes': return '""';
    case 'bool': return 'false';
    case 'date': return '19700101';
    default: return '0';
  }
}

// ---- the form

const typeName = (type) => html`<code>${type.replaceAll(',', ', ')}</code>`;
const argumentField = (label, blank) => html`
  <label><span>${label}</span><input name="argument" value="${blank}" autocomplete="off" spellcheck="false"></label>`;

function choose(query) {
  querying.chosen = query;
  stopQuery();
  for (const id of ['arguments', 'outcome', 'result']) $(id).replaceChildren();
  if (!query) return;
  question.query.value = query.name;
  const fields = query.typed
    ? query.parameters.map((type, i) => argumentField(html`Argument ${i + 1}: ${typeName(type)}`, blankOf(parseType(type))))
    : argumentField('All arguments, as an array of texts', '[]');
  show('arguments', html`${fields}${query.result && html`<p class="soft">Returns ${typeName(query.result)}</p>`}`);
}

async function loadQueries() {
  let queries;
  try {
    ({ queries } = await ask('/schema?consistency=local'));
  } catch {
    return;  // the verdict says what is wrong with the member or the token
  }
  $('queries').hidden = queries.length === 0 && !seen.refusal;
  $('question').hidden = queries.length === 0;
  $('no-queries').hidden = queries.length > 0;
  querying.queries = queries;
  show('query', html`${queries.map(({ name }) => html`<option value="${name}">${name}</option>`)}`);
  const chosen = queries.find(({ name }) => name === querying.chosen?.name) ?? queries[0];
  if (JSON.stringify(chosen) !== JSON.stringify(querying.chosen)) choose(chosen);
  if (chosen) question.query.value = chosen.name;
}

/// Returns the arguments as they were typed, so that large numbers stay exact.
function typedArguments() {
  const words = [...$('arguments').querySelectorAll('input')].map(({ value }, i) => {
    try {
      JSON.parse(value);
      return value;
    } catch {
      throw new Error(`Argument ${i + 1} is not JSON. Text needs double quotes.`);
    }
  });
  return querying.chosen.typed ? `[${words.join(',')}]` : words[0];
}

// ---- the answer

function showOutcome(state, sentence) {
  $('answer').dataset.state = state;
  $('outcome').textContent = sentence;
}

function showResult(body, isLive) {
  const answer = parseExactly(body);
  showOutcome('fresh', `${isLive ? 'Live. ' : ''}The result as of log entry ${fieldOf(answer, 'index').word}:`);
  $('result').textContent = layOut(fieldOf(answer, 'result'));
}

function showFailure(message) {
  showOutcome('failed', message);
  $('result').replaceChildren();
}

function stopQuery() {
  querying.running?.abort();
  querying.running = null;
}

async function runQuery() {
  stopQuery();
  const { signal } = querying.running = new AbortController();
  const path = `/queries/${encodeURIComponent(querying.chosen.name)}`;
  try {
    const request = { method: 'POST', body: typedArguments(), signal };
    showOutcome('stale', 'Waiting for the result.');
    if (!question.live.checked) return showResult(await (await send(path, request)).text(), false);
    await follow(`${path}?watch`, request, (kind, data) => {
      if (kind === 'result') showResult(data, true);
      if (kind === 'failure') showFailure(JSON.parse(data).error);
      if (kind === 'lost') showOutcome('stale', 'Disconnected, so this may be out of date. The page reconnects by itself.');
    });
  } catch (error) {
    if (error.status === 401) refuse(error);
    if (!signal.aborted) showFailure(error.message);
  }
}

$('question').addEventListener('submit', (event) => {
  event.preventDefault();
  runQuery();
});
$('question').addEventListener('change', ({ target }) => {
  if (target === question.query) choose(querying.queries[target.selectedIndex]);
  if (target === question.live && (target.checked || querying.running)) runQuery();
});
