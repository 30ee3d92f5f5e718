// The page. Everything from the cluster is shown as text: Preact creates text nodes, never HTML.

import { ConfigDetails, Configuration } from './config.js'
import { html } from './html.js'
import { ThisNode } from './local.js'
import { isProblem, safe } from './model.js'
import { MapSection } from './network.js'
import { NodeDetails, Nodes } from './nodes.js'
import { Changes, oldSince, Problems, Summary, verdict } from './problems.js'
import { Rollouts } from './rollouts.js'
import { ServiceDetails, Services } from './services.js'
import { follow, setToken, state } from './state.js'
import { link } from './text.js'

const { useEffect, useLayoutEffect, useMemo, useRef, useState } = preactHooks

const DETAILS = { node: NodeDetails, service: ServiceDetails, config: ConfigDetails }

function decode(text) {
  try {
    return decodeURIComponent(text)
  } catch {
    return text // The URL was typed by hand.
  }
}

/** Closes the details without scrolling to the top of the page. */
function closeDetails(event) {
  event.preventDefault()
  history.pushState(null, '', location.pathname)
  draw()
}

function Details({ place }) {
  const panel = useRef()
  const opener = useRef()
  const [, kind, name] = /^#(\w+)\/(.+)$/.exec(place) ?? []
  const Content = DETAILS[kind]
  useLayoutEffect(() => {
    if (panel.current) {
      opener.current ??= document.activeElement
      panel.current.focus()
    } else {
      opener.current?.focus()
      opener.current = null
    }
  }, [place])
  return Content ? html`<aside class="details" tabindex="-1" ref=${panel} aria-label="Details">
    <a class="close" href="#" onClick=${closeDetails} aria-label="Close">×</a><${Content} key=${place} name=${decode(name)}/></aside>` : null
}

// ---- The page

function Token() {
  useEffect(() => {
    document.title = 'Sign in – serf-handler'
  }, [])
  const submit = event => {
    event.preventDefault()
    setToken(event.target.elements.token.value.trim())
    event.target.reset()
  }
  return html`<form class="token" onSubmit=${submit}><h1>serf-handler</h1>
    <p>This dashboard requires the API token of the node that serves it. You can find the token in that node's settings:${' '}
      it is the value of <code>api.token</code>, or the content of the file named by <code>api.token_file</code>.</p>
    <label for="token">API token</label>
    <input id="token" type="password" autocomplete="off" required autofocus/> <button>Sign in</button>
    ${state.needsToken === 'wrong' && html`<p class="bad" role="alert">This token is not valid.</p>`}</form>`
}

/** Returns the items that match all search words, by section. */
function search(words) {
  const matches = text => words.every(word => text.includes(word))
  const broken = new Set(state.problems.map(({ about }) => about))
  return {
    nodes: [...state.nodes.values()].filter(node => matches(node.text)),
    services: state.services.filter(({ name, level }) => matches(`${name} ${level} ${isProblem(level) ? 'down failed problem' : ''}`.toLowerCase())),
    config: state.keys.filter(({ name, pairName }) => matches(`${name} ${pairName} ${broken.has(name) ? 'problem' : ''}`.toLowerCase())),
    ...Object.fromEntries(['problems', 'changes', 'files', 'checks', 'stores'].map(section =>
      [section, state[section].filter(one => matches(Object.values(one).join(' ').toLowerCase()))])),
  }
}

/** Opens the only result of a search, or the only one with exactly this name. */
function openResult({ nodes, services, config }, filter) {
  const results = [
    ...nodes.map(({ key }) => ['node', key]),
    ...services.map(({ name }) => ['service', name]),
    ...config.map(({ name }) => ['config', name]),
  ]
  const exact = results.filter(([, name]) => [name, name.split('/')[1]].includes(filter.trim()))
  const [result] = results.length === 1 ? results : exact.length === 1 ? exact : []
  if (result) location.hash = link(...result)
}

function Page({ place }) {
  const [filter, setFilter] = useState('')
  const words = useMemo(() => filter.toLowerCase().split(/\s+/).filter(Boolean), [filter])
  const found = useMemo(() => search(words), [words, state.revision])
  const cluster = safe(state.process.fleet) || 'Serf cluster'
  useEffect(() => {
    const [mark, words] = verdict()
    document.title = `${{ critical: '×', warning: '▲', well: '●' }[mark]} ${words} – ${cluster}`
  })
  const input = useRef()
  useEffect(() => {
    const keys = event => {
      if (event.key === 'Escape') {
        if (location.hash) closeDetails(event)
        else setFilter('')
      } else if (event.key === '/' && event.target.tagName !== 'INPUT') {
        event.preventDefault()
        input.current.focus()
      }
    }
    addEventListener('keydown', keys)
    return () => removeEventListener('keydown', keys)
  }, [])
  return html`<header><span class="title">${cluster}</span>
      <input ref=${input} type="search" placeholder="Search nodes, services, keys  /" aria-label="Search"
        value=${filter} onInput=${event => setFilter(event.target.value)}
        onKeyDown=${event => event.key === 'Enter' && openResult(found, filter)}/></header>
    <main class=${oldSince() ? 'old' : ''}>
      <div class="top"><${Summary}/><${Rollouts}/></div>
      <div>${Object.values(found).every(results => !results.length) && html`<p class="quiet">Nothing matches “${filter}”.</p>`}
        ${filter && found.problems.length > 0 && html`<${Problems} shown=${found.problems}/>`}
        ${found.services.length > 0 && html`<${Services} shown=${found.services}/>`}
        ${found.nodes.length > 0 && html`<${Nodes} nodes=${found.nodes} words=${words}/>`}
        ${found.config.length > 0 && html`<${Configuration} shown=${found.config}/>`}
        ${!filter && html`<${MapSection}/>`}
        ${state.process.signed && !state.process.fleet && html`<p class="quiet">Configuration is signed, but the cluster name is not set,${' '}
          so a new node could accept an update for another cluster that trusts the same key.${' '}
          Set <code>config.fleet</code> to the same name on all nodes and wherever you publish, then publish each value again.</p>`}</div>
      <div class="side"><${Changes} shown=${found.changes}/><${ThisNode} found=${found}/></div>
    </main>
    <${Details} place=${place}/>`
}

function draw() {
  const content = state.needsToken
    ? html`<${Token}/>`
    : state.ready
      ? html`<${Page} place=${location.hash}/>`
      : html`<div class="loading"><p>${state.lost ? `${safe(state.lost.reason)}. Retrying.` : 'Waiting for the first response from the Serf agent'}</p>
        ${state.problems.length > 0 && html`<${Problems} shown=${state.problems}/>`}</div>`
  preact.render(content, document.getElementById('page'))
}

/** Replaces the page after a rendering error, so that it does not keep showing stale data. */
function fail({ error, reason }) {
  document.title = '× Dashboard error'
  document.body.textContent = `The dashboard failed and will reload shortly: ${error ?? reason}`
  setTimeout(() => location.reload(), 20000)
}

addEventListener('error', fail)
addEventListener('unhandledrejection', fail)
document.getElementById('page').replaceChildren()
addEventListener('hashchange', draw)
setInterval(draw, 20000) // Refreshes the relative times.
follow(draw)
