// Rolling updates in progress: the nodes that are updated, those in the current batch, and those that are waiting.

import { html } from './html.js'
import { grouped, safe, worstFirst } from './model.js'
import { CHANGE_SET, state, useData } from './state.js'
import { First, link, NodeLink, number, plural } from './text.js'

const { useEffect, useRef, useState } = preactHooks

const FEW = 7
const MAX_NAMED_KEYS = 3
const AGAIN_MILLIS = 1000

/**
 * Returns [name, batch, position] for each node in update order; the batch is 0 while the node waits, and -1 after it has rolled back.
 * Queries the nodes when a batch starts, and repeats the query until their responses match the progress that the publisher reports.
 */
function useTurns({ about, having, nodes, isReturn }) {
  const [product, key] = about.split('/')
  const [round, setRound] = useState(0)
  const data = useData(`turns?product=${encodeURIComponent(product)}&name=${encodeURIComponent(key)}`, `${having} ${isReturn} ${round}`)
  const known = useRef(new Map()).current // If a response is lost, the previous one applies.
  if (Array.isArray(data)) data.forEach(row => known.set(row[0], row))
  const turns = [...known.values()].sort(([, , a], [, , b]) => (a < b ? -1 : 1))
  useEffect(() => {
    const isPending = !Array.isArray(data) && !data.error
    if (isPending || (turns.length >= nodes && turns.filter(([, turn]) => turn > 0).length === having)) return
    const timer = setTimeout(() => setRound(round + 1), AGAIN_MILLIS)
    return () => clearTimeout(timer)
  }, [data])
  return turns
}

/** Returns the level and the word of a failure on a node that has staged one of the keys; nothing if it has no failure. */
function failure(node, hasRolledBack, keys) {
  const isOwnRollback = ({ code, about }) => code === 'rollout_rolled_back' && keys.some(key => key.about === about)
  if (node.loss) return { level: node.loss, word: `node ${node.state}` }
  // The note about a rollback outlasts its update, so it says nothing about a node that has staged the next version.
  if (hasRolledBack && node.problems.some(isOwnRollback)) return { level: 'critical', word: 'failed' }
  if (node.instances.some(({ word, level }) => word === 'unhealthy' && level === 'critical')) return { level: 'critical', word: 'unhealthy' }
  if (node.problems.some(({ kind, severity }) => kind === 'file' && severity === 'critical')) return { level: 'critical', word: 'file not applied' }
  if (node.instances.some(({ outlierFor, level }) => outlierFor.length > 0 && level === 'warning')) return { level: 'warning', word: 'outlier' }
}

const Lane = ([title, mark, nodes]) => html`<div key=${title}><h3>${title} <span class="count">${number(nodes.length)}</span></h3>
  <ul><${First} of=${nodes} count=${FEW} as=${({ name, level, word }) => html`<li><${NodeLink} name=${name} mark=${level || mark} word=${word}/></li>`}/></ul></div>`

/** Names the keys of a rolling update, or only their product if they are many. */
function subject(keys, preposition) {
  const [product, key] = keys[0].about.split('/')
  if (key === CHANGE_SET) return `a change set of ${product}`
  if (keys.length > MAX_NAMED_KEYS) return `${plural(keys.length, 'key')} of ${product}`
  return keys.map(({ about, version }, i) => html`${i > 0 && ', '}<a href=${link('config', about)}>${about}</a> ${preposition} version ${version}`)
}

/** The rolling update of a product, which can include several keys. */
function Rollout({ keys }) {
  const { having, nodes, from } = keys[0]
  const turns = useTurns(keys[0])
  const all = turns.map(([name, turn]) =>
    ({ name, turn, level: '', ...(turn !== 0 && state.nodes.has(name) && failure(state.nodes.get(name), turn < 0, keys)) })).sort(worstFirst)
  const where = isWanted => all.filter(({ turn }) => isWanted(turn))
  const current = Math.max(1, ...turns.map(([, turn]) => turn))
  const [returned, waiting, staged, tried] = [turn => turn < 0, turn => turn === 0, turn => turn > 0, turn => turn === current].map(where)
  const isReturn = keys[0].isReturn || returned.length > 0
  const lanes = isReturn
    ? [['Not rolled back yet', 'tried', staged], ['Rolled back', 'out', returned], ['Never updated', 'out', waiting]]
    : [['Updated', 'done', where(turn => turn > 0 && turn < current)], ['Current batch', 'tried', tried], ['Waiting, in order', 'out', waiting]]
  const count = turns.length >= nodes ? staged.length : having
  const at = (level, some) => some.filter(one => one.level === level).length
  const [critical, warning] = [at('critical', staged), at('warning', staged)]
  const trying = isReturn ? 0 : Math.min(at('', tried), count)
  const parts = { done: count - trying - critical - warning, tried: trying, warning, critical, waiting: nodes - count }
  return html`<section class="rollout card">
    <div class="headline"><h2>${isReturn ? 'Rollback' : 'Rolling update'} of ${subject(keys, isReturn ? 'from' : 'to')}</h2>${' '}
      <span class="quiet">staged on ${number(count)} of ${plural(nodes, 'node')}, started on ${safe(from)}</span></div>
    <div class="bar" aria-hidden="true">${Object.entries(parts).map(([part, flexGrow]) => flexGrow > 0 && html`<span class=${part} style=${{ flexGrow }}/>`)}</div>
    ${turns.length > 0 && html`<div class="lanes">${lanes.map(Lane)}</div>`}
  </section>`
}

export const Rollouts = () => [...grouped(state.rollouts, ({ about, isReturn }) => `${about.split('/')[0]} ${isReturn}`).values()]
  .map(keys => html`<${Rollout} key=${`${keys[0].about} ${keys[0].version}`} keys=${keys}/>`)
