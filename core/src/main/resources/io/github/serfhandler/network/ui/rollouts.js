// Changes in turns, as they happen: which nodes have the version, where it is being tried, and which are next.

import { html } from './html.js'
import { grouped, safe } from './model.js'
import { state, useData } from './state.js'
import { First, link, NodeLink, number, plural } from './text.js'

const { useEffect, useRef, useState } = preactHooks

const FEW = 7
const AGAIN_MILLIS = 1000

/**
 * Returns [name, turn, position] of the nodes in their order; the turn is 0 before it, and -1 after the node gave the version back.
 * Asks the nodes when a turn begins, and again as long as their answers do not add up to what the publisher says.
 */
function useTurns({ about, having, nodes, isReturn }) {
  const [product, key] = about.split('/')
  const [round, setRound] = useState(0)
  const data = useData(`turns?product=${encodeURIComponent(product)}&name=${encodeURIComponent(key)}`, `${having} ${isReturn} ${round}`)
  const known = useRef(new Map()).current // An answer can get lost; then the last one counts.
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

/** The rollout of a product; several of its keys can go together. */
function Rollout({ keys }) {
  const { having, nodes, from } = keys[0]
  const turns = useTurns(keys[0])
  const names = isWanted => turns.filter(([, turn]) => isWanted(turn)).map(([name]) => name)
  const current = Math.max(1, ...turns.map(([, turn]) => turn))
  const [returned, waiting, tried] = [names(turn => turn < 0), names(turn => turn === 0), names(turn => turn === current)]
  const isReturn = keys[0].isReturn || returned.length > 0
  const lanes = isReturn
    ? [['Still have it', 'tried', names(turn => turn > 0)], ['Gave it back', 'out', returned], ['Never had it', 'out', waiting]]
    : [['Have it', 'done', names(turn => turn > 0 && turn < current)], ['Being tried', 'tried', tried], ['Next, in this order', 'out', waiting]]
  const count = turns.length >= nodes ? names(turn => turn > 0).length : having
  const trying = isReturn ? 0 : Math.min(tried.length, count)
  const parts = { done: count - trying, tried: trying, waiting: nodes - count }
  return html`<section class="rollout card">
    <div class="headline"><h2>${keys.map(({ about, version }, i) => html`${i > 0 && ', '}<a href=${link('config', about)}>${about}</a> version ${version}`)}
      ${keys.length > 1 ? ' are ' : ' is '}${isReturn ? 'being taken back' : keys.length > 1 ? 'on their way' : 'on its way'}</h2>${' '}
      <span class="quiet">${number(count)} of ${plural(nodes, 'node')}, from ${safe(from)}</span></div>
    <div class="bar" aria-hidden="true">${Object.entries(parts).map(([part, flexGrow]) => flexGrow > 0 && html`<span class=${part} style=${{ flexGrow }}/>`)}</div>
    ${turns.length > 0 && html`<div class="lanes">${lanes.map(Lane)}</div>`}
  </section>`
}

export const Rollouts = () => [...grouped(state.rollouts, ({ about, isReturn }) => `${about.split('/')[0]} ${isReturn}`).values()]
  .map(keys => html`<${Rollout} key=${`${keys[0].about} ${keys[0].version}`} keys=${keys}/>`)
