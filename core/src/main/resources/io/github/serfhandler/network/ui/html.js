// Templates for the elements of Preact (a global of index.html): html`<li class=${kind}><${Since} time=${time}/> ${text}</li>`.
//
// Markup comes only from the template itself; values become types, attributes or children, never markup. As in JSX,
// blanks beside a line end do not count. Attributes are name, name=word, name="text", name=${value} and ...${object}.
// </> closes a component.

const VALUE = '\0' // Marks the place of a value.
const PART = /<(\/?)([^\s/>]*)((?:"[^"]*"|[^">])*?)(\/?)>|[^<\0]+|\0/g
const ATTRIBUTE = /\.\.\.\0|([^\s=]+)(?:=(?:"([^"]*)"|(\S+)))?/g

const templates = new WeakMap()

function parse(strings) {
  return [...strings.join(VALUE).matchAll(PART)].flatMap(([text, closes, type, attributes, isEmpty]) => {
    if (type !== undefined) return { closes, type, attributes: [...attributes.matchAll(ATTRIBUTE)], isEmpty }
    const trimmed = text.replace(/^\s*\n\s*|\s*\n\s*$/g, '')
    return trimmed ? { text: trimmed } : []
  })
}

/** Returns the element of a template, or an array if it has several. */
export function html(strings, ...values) {
  if (!templates.has(strings)) templates.set(strings, parse(strings))
  const fill = text => (text === VALUE ? values.shift() : text.replaceAll(VALUE, () => values.shift()))
  const open = [[]] // The arguments for each element that is not closed yet, below them the result.
  for (const { text, closes, type, attributes, isEmpty } of templates.get(strings)) {
    if (text) {
      const child = fill(text)
      open.at(-1).push(child === '' ? null : child) // Preact loses its place where an empty text becomes an element.
      continue
    }
    if (!closes) {
      const properties = {}
      open.push([fill(type), properties])
      for (const [all, name, quoted, word] of attributes) {
        if (name) properties[name] = (quoted ?? word) === undefined || fill(quoted ?? word)
        else Object.assign(properties, values.shift())
      }
    }
    if (closes || isEmpty) {
      const element = preact.h(...open.pop())
      open.at(-1).push(element)
    }
  }
  return open[0].length > 1 ? open[0] : open[0][0]
}
