// A map of the nodes by their round-trip times.

import { html } from './html.js'
import { isProblem, safe } from './model.js'
import { MAX_TILES } from './nodes.js'
import { state, useData } from './state.js'
import { MARKS } from './text.js'

const { useMemo, useState } = preactHooks

const RINGS = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000]

/** Returns the round-trip time between two nodes in milliseconds, as `serf rtt` does. */
function roundTrip([, adjustment, height, ...point], [, otherAdjustment, otherHeight, ...other]) {
  const distance = Math.hypot(...point.map((value, i) => value - other[i])) + height + otherHeight
  const adjusted = distance + adjustment + otherAdjustment
  return Math.max(1, adjusted > 0 ? adjusted : distance) / 1000
}

/** Returns the two directions in which the points differ most, by power iteration. */
function directions(rows) {
  const size = rows[0].length - 3
  const mean = Array.from({ length: size }, (_, i) => rows.reduce((sum, row) => sum + row[i + 3], 0) / rows.length)
  const points = rows.map(row => mean.map((m, i) => row[i + 3] - m))
  const dot = (a, b) => a.reduce((sum, value, i) => sum + value * b[i], 0)
  const found = []
  for (let n = 0; n < 2; n++) {
    let axis = mean.map((_, i) => 1 + ((i * 7 + n * 3) % 5))
    for (let round = 0; round < 30; round++) {
      const next = mean.map(() => 0)
      for (const point of points) {
        const along = dot(point, axis)
        point.forEach((value, i) => (next[i] += along * value))
      }
      for (const other of found) {
        const along = dot(next, other)
        other.forEach((value, i) => (next[i] -= along * value))
      }
      const length = Math.sqrt(dot(next, next)) || 1
      axis = next.map(value => value / length)
    }
    found.push(axis)
  }
  return found
}

/** The nodes around one of them: its round-trip times are exact, the directions are the best fit. */
function NetworkMap() {
  const rows = useData('map', Math.floor(Date.now() / 60000))
  const [center, setCenter] = useState(state.process.self)
  const [at, setAt] = useState('')
  const axes = useMemo(() => (rows.length > 1 ? directions(rows) : []), [rows])
  if (rows.error) return html`<p class="bad">${safe(rows.error)}</p>`
  if (!rows.length) return html`<p class="quiet">${Array.isArray(rows) ? 'Serf has no network coordinates for the nodes.' : 'Reading the coordinates…'}</p>`
  const middle = rows.find(([name]) => name === center) ?? rows[0]
  const distances = rows.filter(row => row !== middle).map(row => [row, roundTrip(middle, row)]).sort((a, b) => a[1] - b[1])
  const longest = Math.max(distances.at(-1)?.[1] ?? 0, 0.2)
  const shortest = Math.min(distances[0]?.[1] ?? longest, longest / 2) / 2
  const radius = millis => (Math.log(Math.max(millis, shortest) / shortest) / Math.log(longest / shortest)) * 170
  const place = ([row, millis]) => {
    const [x, y] = axes.map(axis => axis.reduce((sum, value, i) => sum + value * (row[i + 3] - middle[i + 3]), 0))
    const angle = Math.atan2(y, x)
    return [Math.cos(angle) * radius(millis), Math.sin(angle) * radius(millis)]
  }
  const label = ([row, millis]) => `${safe(row[0])}: ${Number(millis.toPrecision(2))} ms`
  return html`<p>Round-trip times from <b>${safe(middle[0])}</b>${distances.length > 0 && html`: nearest ${label(distances[0])},
      farthest ${label(distances.at(-1))}`}. Click a node to measure from it. <output>${at}</output></p>
    <svg class="map" viewBox="-200 -190 400 380" role="img" aria-label="Nodes by round-trip time">
      ${RINGS.filter(ring => ring > shortest && ring <= longest).slice(-5).map(ring => html`<g><circle class="ring" r=${radius(ring)}/>
        <text y=${-radius(ring) - 2}>${ring} ms</text></g>`)}
      <circle class="center" r="6"/>
      ${distances.map(one => {
        const [x, y] = place(one)
        const level = state.nodes.get(one[0][0])?.level
        return html`<g class=${level} transform="translate(${x} ${y})" onClick=${() => setCenter(one[0][0])}
          tabindex=${rows.length <= 40 ? 0 : -1} onFocus=${() => setAt(label(one))}
          onKeyDown=${event => event.key === 'Enter' && setCenter(one[0][0])} onMouseOver=${() => setAt(label(one))}>
          ${isProblem(level) ? html`<path d=${MARKS[level][1]} transform="scale(.75) translate(-8 -8)"/>` : html`<circle r=${rows.length > MAX_TILES ? 2.5 : 4.5}/>`}
          ${rows.length <= 40 && html`<text y="-7">${safe(one[0][0])}</text>`}</g>`
      })}</svg>`
}

export function MapSection() {
  const [open, setOpen] = useState(false)
  return html`<section class="network"><h2>Network</h2>
    ${open ? html`<${NetworkMap}/>` : html`<button onClick=${() => setOpen(true)}>Show round-trip times</button>`}</section>`
}

