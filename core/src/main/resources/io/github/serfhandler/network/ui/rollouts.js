// Rolling updates in progress: the nodes that are updated, those in the current batch, and those that are waiting.

import { html } from './html.js'
import { grouped, safe } from './model.js'
import { state, useData } from './state.js'
import { First, link, NodeLink, number, plural } from './text.js'

const { useEffect, useRef, useState } = preactHooks

const FEW = 7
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

const Lane = ([title, mark, names]) => html`<div key=${title}><h3>${title} <span class="count">${number(names.length)}</span></h3>
  <ul><${First} of=${names} count=${FEW} as=${name => html`<li><${NodeLink} name=${name} mark=${mark}/></li>`}/></ul></div>`

/** The rolling update of a product, which can include several keys. */
function Rollout({ keys }) {
  const { having, nodes, from } = keys[0]
  const turns = useTurns(keys[0])
  const names = isWanted => turns.filter(([, turn]) => isWanted(turn)).map(([name]) => name)
  const current = Math.max(1, ...turns.map(([, turn]) => turn))
  const [returned, waiting, tried] = [names(turn => turn < 0), names(turn => turn === 0), names(turn => turn === current)]
  const isReturn = keys[0].isReturn || returned.length > 0
  const lanes = isReturn
    ? [['Not rolled back yet', 'tried', names(turn => turn > 0)], ['Rolled back', 'out', returned], ['Never updated', 'out', waiting]]
    : [['Updated', 'done', names(turn => turn > 0 && turn < current)], ['Current batch', 'tried', tried], ['Waiting, in order', 'out', waiting]]
  const count = turns.length >= nodes ? names(turn => turn > 0).length : having
  const trying = isReturn ? 0 : Math.min(tried.length, count)
  const parts = { done: count - trying, tried: trying, waiting: nodes - count }
  return html`<section class="rollout card">
    <div class="headline"><h2>${isReturn ? 'Rollback' : 'Rolling update'} of ${keys.map(({ about, version }, i) => html`${i > 0 && ', '}<a href=${link('config', about)}>${about}</a> ${isReturn ? 'from' : 'to'} version ${version}`)}</h2>${' '}
      <span class="quiet">${number(count)} of ${plural(nodes, 'node')}, published from ${safe(from)}</span></div>
    <div class="bar" aria-hidden="true">${Object.entries(parts).map(([part, flexGrow]) => flexGrow > 0 && html`<span class=${part} style=${{ flexGrow }}/>`)}</div>
    ${turns.length > 0 && html`<div class="lanes">${lanes.map(Lane)}</div>`}
  </section>`
}

export const Rollouts = () => [...grouped(state.rollouts, ({ about, isReturn }) => `${about.split('/')[0]} ${isReturn}`).values()]
  .map(keys => html`<${Rollout} key=${`${keys[0].about} ${keys[0].version}`} keys=${keys}/>`)
