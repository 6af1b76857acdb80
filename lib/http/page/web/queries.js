// The view that runs a query of the application, once or live.
import { isOwnView, remember } from './address.js';
import { argumentsEditor } from './arguments.js';
import { chooser, whyMissing } from './catalog.js';
import { checkbox, el, fill, form, note } from './elements.js';
import { pathOf } from './requests.js';
import { Answer, showResult } from './results.js';
import { textType, typeName } from './types.js';
import { showJson, showText } from './values.js';

export function queriesView(view, catalog, signal) {
  const name = view.name ?? catalog.queries[0]?.name;
  const list = chooser('Queries', catalog.queries, name, (other) => ({ tab: 'queries', name: other }));
  const query = catalog.queries.find((one) => one.name === name);
  if (!query) return [list, el('section', el('h1', 'Queries'), note(whyMissing(catalog, 'query', name)))];

  const editor = argumentsEditor(query.parameters, view.args);
  const json = el('details'); // stays open while results arrive
  const answer = new Answer(
    (result) => [
      showResult(result, query.result ?? textType),
      fill(json, el('summary', 'JSON'), el('pre', showJson(result, true))),
    ],
    catalog.caller,
    signal,
  );
  const run = () =>
    answer.run(() => {
      const args = editor.read();
      remember({ tab: 'queries', name, args, live: live.checked && 'yes' });
      return { path: pathOf('queries', name), body: args, subject: args !== '[]' && args };
    }, live.checked);
  const live = checkbox({ checked: Boolean(view.live), onchange: run });
  if (view.args && isOwnView()) run();
  else if (view.args) answer.say('stale', 'This query comes from a link. Check its arguments, and then press Run.');
  return [
    list,
    el(
      'section',
      el('h1', showText(name)),
      query.result && el('p.soft', { id: 'returns' }, 'Returns ', el('code', typeName(query.result))),
      form(
        'call',
        run,
        editor.element,
        el('div.actions', el('button.primary', 'Run'), el('label', live, ' Follow live'), editor.toggle),
      ),
      answer.element,
    ),
  ];
}
