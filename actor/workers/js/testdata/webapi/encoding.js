/* global test, is, thrown, bytes */

test("encode", () => {
  const encoder = new TextEncoder(), target = new Uint8Array(5)
  is(encoder.encode("\0ü\ud800\ud7ff😀"),
    [0, 195, 188, 239, 191, 189, 237, 159, 191, 240, 159, 152, 128])
  is(encoder.encode(), [])
  is(["aÿ\x80b", "\udc00\ud800", "€a"].map((text) => encoder.encode(text)),
    [[97, 195, 191, 194, 128, 98], [239, 191, 189, 239, 191, 189], [226, 130, 172, 97]])
  is(encoder.encodeInto("a😀b", target), { read: 3, written: 5 })
  is(encoder.encodeInto("abc😀", target.subarray(1)), { read: 3, written: 3 })
  is(target, [97, 97, 98, 99, 128])
})

test("replacement characters, also a byte at a time", () => {
  for (const [input, want] of [
    [[0xf0, 0x9f, 0x98], "?"], [[0xf0, 0x9f, 0x41], "?A"], [[0xed, 0xa0, 0x80], "???"],
    [[0xc0, 0x80], "??"], [[0xf4, 0x90, 0x80, 0x80], "????"], [[0xe2, 0xe2, 0x82, 0xac], "?€"],
    [[0xef, 0xbb, 0xbf, 0xef, 0xbb, 0xbf, 0x41], "\ufeffA"],
  ]) {
    const decoder = new TextDecoder()
    is(decoder.decode(bytes(...input)).replaceAll("\ufffd", "?"), want)
    const pieces = input.map((b) => decoder.decode(bytes(b), { stream: true }))
    is((pieces.join("") + decoder.decode()).replaceAll("\ufffd", "?"), want)
  }
})

test("options and inputs of a decoder", async () => {
  is(new TextDecoder(" UTF8 ", { ignoreBOM: true }).decode(bytes(0xef, 0xbb, 0xbf)), "\ufeff")
  is(new TextDecoder().decode(new DataView(bytes(65, 66, 67).buffer, 1, 1)), "B")
  const fatal = new TextDecoder("utf-8", { fatal: true })
  is(fatal.decode(bytes(0xe2), { stream: true }), "")
  is(await thrown(() => fatal.decode()), "TypeError: Failed to decode input.")
  is(fatal.decode(bytes(65).buffer), "A")
  is(await thrown(() => new TextDecoder("x")), 'RangeError: "x" is not a valid encoding.')
})

test("other encodings, also a byte at a time", async () => {
  for (const [label, hex, want] of [
    [" Latin1", "8081e4", "€\x81ä"], ["koi8-r", "c4c1", "да"], ["iso-8859-3", "a5", "?"],
    ["utf-16", "fffe3dd800defffe", "😀\ufeff"], ["utf-16be", "d83d0041dc0000", "?A??"],
    ["sjis", "93fab18222f040", '日ｱ?"\ue000'], ["euc-jp", "c6fc8fb0a1a4", "日丂?"],
    ["gbk", "d6d09439fc36813041", "中😀?0A"], ["big5", "a4a48862", "中Ê\u0304"],
    ["euc-kr", "c7d1", "한"], ["iso-2022-jp", "1b2442467c1b284a5c1b24", "日¥?$"],
  ]) {
    const decoder = new TextDecoder(label), input = Uint8Array.fromHex(hex)
    const pieces = Array.from(input, (b) => decoder.decode(bytes(b), { stream: true }))
    for (const text of [pieces.join("") + decoder.decode(), decoder.decode(input)]) {
      is(text.replaceAll("\ufffd", "?"), want)
    }
    is(await thrown(() => new TextDecoder(label, { fatal: true }).decode(input)),
      want.includes("?") ? "TypeError: Failed to decode input." : "nothing")
  }
  is(new TextDecoder("ascii").encoding, "windows-1252")
  for (const label of ["iso-2022-kr", "\vgbk"]) {
    is((await thrown(() => new TextDecoder(label))).split(":")[0], "RangeError")
  }
})

test("base64", async () => {
  is([btoa("\0ÿa"), btoa("a"), atob("AP9h"), atob(" Y Q\r\n"), atob("YR=="), atob("")],
    ["AP9h", "YQ==", "\0ÿa", "a", "a", ""])
  for (const bad of ["a", "YQ=", "YQ===", "Y-Q_", "=", "ü"]) {
    is((await thrown(() => atob(bad))).split(":")[0], "InvalidCharacterError")
  }
  is((await thrown(() => btoa("\ud800"))).split(":")[0], "InvalidCharacterError")
})
