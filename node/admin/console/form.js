import {ask} from './api.js'
import {clip, h, note, tell, visible, visibleLines} from './dom.js'
import {isInDoubt} from './doubt.js'
import {badge, brief} from './outcome.js'
import {kept, keptField} from './state.js'

// An editor has an element, and text returns what it holds as JSON, or undefined for nothing.
// Numbers stay as they were typed: JavaScript would round large ones.
// A path names an editor's place in the argument, under which its content is kept.

const deepest = 4 // types that contain themselves begin empty from here on

function typeOf(schema) {
  return [schema.type].flat().find(t => t && t !== 'null')
}

function editor(schema, schemas, label, required, path) {
  if (schema.anyOf?.[1]?.type === 'null') [schema, required] = [schema.anyOf[0], false] // a pointer
  while (schema.$ref) schema = schemas[schema.$ref.split('/').pop()] ?? {}
  const type = typeOf(schema)
  if (schema.enum) return choice(schema, label, path)
  if (type === 'boolean') return flag(label, required, path)
  if (type === 'integer' || type === 'number') return number(type, label, path)
  if (type === 'string') return string(schema, label, required, path)
  if (type === 'array') return list(schema, schemas, label, path)
  if (type === 'object' && schema.properties) return fields(schema, schemas, label, required, path)
  if (type === 'object' && schema.additionalProperties) return map(schema, schemas, label, path)
  return anything(label, path)
}

// The kind is part of the name, because a new program may have another type at the same path.
const nameOf = (kind, path) => `argument ${kind} ${JSON.stringify(path)}`

const labelled = (label, hint, input) =>
  h('label', {}, h('span', {}, visible(label), ' ', h('small', {}, hint)), input)

const plainInput = attributes => h('input', {autocomplete: 'off', spellcheck: 'false', ...attributes})

function choice(schema, label, path) {
  const select = keptField(nameOf('choice', path),
    h('select', {}, schema.enum.map(v => h('option', {value: JSON.stringify(v)}, visible(v)))))
  return {element: labelled(label, 'one of these', select), text: () => select.value}
}

function flag(label, required, path) {
  const box = keptField(nameOf('flag', path), h('input', {type: 'checkbox'}))
  return {element: h('label', {class: 'check'}, box, ' ', visible(label)),
    text: () => box.checked ? 'true' : required ? 'false' : undefined}
}

const numbers = {integer: /^-?(0|[1-9]\d*)$/, number: /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/}

function number(type, label, path) {
  const input = keptField(nameOf('number', path),
    plainInput({inputmode: type === 'integer' ? 'numeric' : 'decimal'}))
  return {element: labelled(label, type, input), text: () => {
    const typed = input.value.trim()
    if (typed && !numbers[type].test(typed)) throw new Error(`${label}: ${typed} is not a valid ${type}`)
    return typed || undefined
  }}
}

function string(schema, label, required, path) {
  const bytes = schema.contentEncoding === 'base64'
  const time = schema.format === 'date-time'
  const input = keptField(nameOf('string', path),
    plainInput(time ? {placeholder: new Date().toISOString()} : {}))
  return {element: labelled(label, bytes ? 'text, sent as bytes' : time ? 'time' : 'text', input),
    text: () => {
      if (!input.value && (!required || time)) return undefined
      return JSON.stringify(bytes ? base64(input.value) : input.value)
    }}
}

const base64 = text => btoa(Array.from(new TextEncoder().encode(text),
  b => String.fromCharCode(b)).join(''))

function group(label, hint, ...children) {
  return h('fieldset', {}, h('legend', {}, visible(label), ' ', h('small', {}, hint)), children)
}

function fields(schema, schemas, label, required, path) {
  const depth = path.length - 1, filled = kept(nameOf('fields', path), false)
  const must = schema.required ?? [] // in the order of the type's fields
  const names = [...must, ...Object.keys(schema.properties).filter(name => !must.includes(name))]
  const make = () => names.map(name => [name,
    editor(schema.properties[name] ?? {}, schemas, name, must.includes(name), [...path, name])])
  let all = filled.value || depth < deepest && (required || !depth) ? make() : []
  const element = group(label, '', all.map(([, e]) => e.element))
  if (!all.length) {
    element.append(h('button', {type: 'button', onclick: e => {
      all = make()
      filled.value = true
      e.target.replaceWith(...all.map(([, e]) => e.element))
    }}, 'Fill in'))
  }
  return {element, text: () => {
    if (!all.length && depth) return undefined
    const set = all.map(([name, e]) => [name, e.text()]).filter(([, t]) => t !== undefined)
    return `{${set.map(([name, t]) => `${JSON.stringify(name)}:${t}`).join(',')}}`
  }}
}

// rows is a group of rows that can be added and removed.
function rows(label, hint, path, make) {
  const all = new Set(), ids = kept(nameOf('rows', path), [])
  let lastID = Math.max(0, ...ids.value)
  const insert = id => {
    const row = make([...path, id])
    all.add(row)
    const element = h('div', {class: 'item'}, row.element, h('button', {type: 'button',
      'aria-label': 'Remove', onclick: () => {
        all.delete(row)
        ids.value = ids.value.filter(other => other !== id)
        element.remove()
        add.focus()
      }}, '×'))
    add.before(element)
    return element
  }
  const add = h('button', {type: 'button', onclick: () => {
    lastID = Math.max(lastID + 1, Date.now()) // a removed row's content must not come back
    ids.value = [...ids.value, lastID]
    insert(lastID).querySelector('input, select, textarea')?.focus()
  }}, 'Add')
  const element = group(label, hint, add)
  ids.value.forEach(insert)
  return {all, element}
}

function list(schema, schemas, label, path) {
  const {all, element} = rows(label, 'list', path,
    at => editor(schema.items ?? {}, schemas, 'Item', true, at))
  return {element, text: () => `[${[...all].map(e => e.text() ?? 'null').join(',')}]`}
}

function map(schema, schemas, label, path) {
  const {all, element} = rows(label, 'names and values', path, at => {
    const name = keptField(nameOf('name', at), plainInput())
    const value = editor(schema.additionalProperties, schemas, 'Value', true, at)
    return {name, value, element: h('div', {}, labelled('Name', '', name), value.element)}
  })
  return {element, text: () => `{${[...all].map(({name, value}) =>
    `${JSON.stringify(name.value)}:${value.text() ?? 'null'}`).join(',')}}`}
}

function anything(label, path) {
  const area = keptField(nameOf('any', path), h('textarea', {rows: 3, spellcheck: 'false'}))
  return {element: labelled(label, 'any JSON, such as {"a": [1, "text"]}', area), text: () => {
    const typed = area.value.trim()
    try {
      if (typed) JSON.parse(typed)
    } catch {
      throw new Error(`${label}: this is not JSON. Text needs double quotes.`)
    }
    return typed || undefined
  }}
}

const shown = 100_000 // characters of a result

// caller calls any method of an object.
export function caller(cls, key, signal) {
  const place = h('div', {class: 'argument'})
  const said = note()
  const result = h('pre', {class: 'result', hidden: true})
  const send = h('button', {class: 'main'}, 'Call')
  const user = keptField('user', plainInput({name: 'user', placeholder: 'none'}))
  const role = keptField('role', plainInput({name: 'role', placeholder: 'none'}))
  const chosenName = kept('method', ''), last = kept('call result', null)
  let methods = [], schemas = {}, argument = null
  const choose = () => {
    const m = methods.find(m => m.method === select.value)
    argument = m.argument ? editor(m.argument, schemas, 'Argument', true, [m.method]) : null
    place.replaceChildren(argument?.element ?? h('p', {class: 'dim'}, 'It takes no argument.'))
  }
  // Nothing is chosen at first, so that nobody calls by mistake what happens to be the first one.
  const none = h('option', {value: '', disabled: true, selected: true}, 'Choose…')
  const select = h('select', {name: 'method', required: true, onfocus: load, onchange: () => {
    chosenName.value = select.value
    show(null)
    choose()
  }}, none)
  // The methods of a Worker's class are not known, so their names are typed.
  const typedName = keptField('typed method', plainInput({name: 'method', required: true}))
  let described, picker = select
  load()
  show(last.value)

  // show keeps how a call has ended, since a reload must not call again.
  function show(ending) {
    last.value = ending
    const {words = '', bad, failure, json} = ending ?? {}
    tell(said, words, bad)
    if (failure) said.append(badge({outcome: 'error', code: failure.code}), ' ', failure.words)
    result.hidden = !json
    result.textContent = json ?? ''
  }

  // load asks for the methods, which change with the node's program.
  function load() {
    ask('classes', {}, signal).then(d => {
      schemas = d.schemas ?? {}
      const info = d.classes.find(c => c.class === cls)
      if (info?.script) {
        select.replaceWith(picker = typedName)
        argument = anything('Argument', [])
        place.replaceChildren(argument.element)
        send.disabled = false
        return
      }
      methods = info?.methods ?? []
      const all = JSON.stringify([methods, schemas])
      if (all === described) return // what somebody has typed stays
      described = all
      const chosen = methods.find(m => m.method === chosenName.value)
      select.replaceChildren(none, ...methods.map(m => h('option', {value: m.method}, m.method)))
      select.value = chosen?.method ?? ''
      send.disabled = !methods.length
      if (chosen) choose()
      else if (methods.length) place.replaceChildren()
      else place.replaceChildren(h('p', {class: 'dim'}, 'This node knows no methods of this class.'))
    }, e => signal.aborted || last.value || tell(said, e.message, true))
  }

  async function call(e) {
    e.preventDefault()
    show(null)
    const method = picker.value
    try {
      const typed = argument?.text()
      last.value = {words: `You left the page while calling ${visible(method)}. It may have run.`}
      tell(said, 'Calling…')
      send.disabled = true
      const as = user.value || role.value ? {name: user.value, role: role.value} : undefined
      const question = JSON.stringify({object: `${cls}/${key}`, method, as})
      const began = performance.now()
      const answer = await ask(as ? 'call-as' : 'call',
        typed === undefined ? question : `${question.slice(0, -1)},"argument":${typed}}`, signal)
      const ms = Math.round(performance.now() - began)
      // The form may show another method by now.
      const of = method === picker.value ? '' : visible(method) + ': '
      if (answer.error) {
        const code = answer.code ?? (answer.outcome === 'did-not-run' ? 'refused' : undefined)
        const words = visible(brief(answer.error, `${cls}/${key}`)) +
          ` (${answer.outcome.replaceAll('-', ' ')})`
        return show({words: of, failure: {code, words}})
      }
      show({words: `${of}Done in ${ms} ms${as ? ', as ' + visible(as.name || as.role) : ''}.`,
        json: answer.result === null ? '' :
          visibleLines(clip(JSON.stringify(answer.result, null, 2), shown))})
    } catch (e) {
      if (signal.aborted) return
      if (isInDoubt(e)) {
        return show({words: `${visible(method)}: ${e.message}. It may have run.`, bad: true})
      }
      last.value = null
      tell(said, e.message, true)
    } finally {
      send.disabled = false
    }
  }
  return h('form', {class: 'call', onsubmit: call}, h('h2', {}, 'Call'),
    h('div', {class: 'fields'}, h('label', {class: 'wide'}, 'Method', select), send), place,
    h('div', {class: 'fields'}, labelled('As user', 'in place of the operator', user),
      labelled('With role', 'as Authenticate gives it', role)),
    said, result)
}
