// Data that only this node has: its files, its checks and the configuration sources that it watches.

import { html } from './html.js'
import { safe } from './model.js'
import { AsOf } from './problems.js'
import { state } from './state.js'
import { clock, explanation, First, Mark, plural } from './text.js'

const FEW = 8

/** The name of a file, or its full path if another file has the same name. */
function shortName(path) {
  const name = path.slice(path.lastIndexOf('/') + 1)
  return state.files.filter(file => file.path.endsWith('/' + name)).length > 1 ? path : name
}

const State = ({ of: [mark, word] }) => html`<span class=${'state ' + mark}><${Mark} of=${mark}/>${word}</span> `

/** The marks are those of the problems that these states cause. */
const FILE_STATES = {
  current: ['fine', 'current'],
  reloading: ['out', 'reload pending'],
  waiting: ['warning', 'waiting'],
  rejected: ['critical', 'rejected'],
  failed: ['critical', 'failed'],
  unread: ['critical', 'reload failed'],
}

/** A file, and why it is not current. A program's full output can be expanded. */
const File = ({ path, state, reason, output }) => html`<li><${State} of=${FILE_STATES[state]}/>
  <span title=${safe(path)}>${safe(shortName(path))}</span>
  ${reason && html`<p>${explanation(reason)}</p>`}
  ${output !== reason && html`<details><summary>Full output</summary><p>${safe(output)}</p></details>`}</li>`

const CHECK_MARKS = { passing: 'fine', warning: 'warning', critical: 'critical' }

/** Returns the mark and the word of a check. The check of a standby instance fails by design, so it is not shown as critical. */
function checkState(service, status) {
  const isStandby = status === 'critical' && state.nodes.get(state.process.self)?.standby?.includes(service)
  return isStandby ? ['out', 'standby'] : [CHECK_MARKS[status] ?? 'out', status]
}

const Check = ({ service, check, status, output, since }) => html`<${State} of=${checkState(service, status)}/>
  ${safe(check)}<p title=${`${status} since ${clock(since)}`}>${explanation(output)}</p>`

/** The checks of a service with their latest output. Only the checks of this node are known. */
export const Checks = ({ node, service }) =>
  node.key === state.process.self && html`<ul class="local checks">${state.checks.filter(one => one.service === service)
    .map(one => html`<li><${Check} ...${one}/></li>`)}</ul>`

const Store = ({ name, fails, keys, lastSuccess, commit }) => html`<li>
  <${State} of=${fails ? ['critical', 'cannot be read'] : ['fine', 'watched']}/>
  ${safe(name)}<p>${plural(keys, 'key')}, ${commit && `${safe(commit)}, `}${lastSuccess ? `last synced ${clock(lastSuccess)}` : 'never synced'}</p></li>`

const RANKS = ['critical', 'warning', 'pending', 'passing']

export function ThisNode({ found }) {
  const { self } = state.process
  const checks = [...found.checks].sort((a, b) => RANKS.indexOf(a.status) - RANKS.indexOf(b.status))
  const lists = [
    [`Files on ${self}`, found.files, File],
    [`Checks on ${self}`, checks, one => html`<li><${Check} ...${one} check=${`${one.service} ${one.check}`}/></li>`],
    ['Configuration sources', found.stores, Store],
  ]
  return lists.map(([title, items, element]) => items.length > 0 && html`<section class="local" key=${title}>
    <h2>${safe(title)}${state.lost && html`<${AsOf}/>`}</h2><ul class="card"><${First} of=${items} count=${FEW} as=${element}/></ul></section>`)
}
