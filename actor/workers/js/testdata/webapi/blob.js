/* global test, is, bytes, all */

test("Blob", async () => {
  const given = bytes(97), blob = new Blob([given, "ü", new Blob([1])], { type: "A/B" })
  given[0] = 0
  ;(await blob.bytes())[0] = 0
  is([blob.size, blob.type, await blob.text()], [4, "a/b", "aü1"])
  is([await blob.slice(-1).text(), blob.slice(3, 1).size, blob.slice().type], ["1", 0, ""])
  is([await all(blob.stream()), await all(new Blob().stream())], [[[97, 195, 188, 49]], []])
  is((await blob.slice(1, 2).arrayBuffer()).byteLength, 1)
})

test("FormData", () => {
  const form = new FormData(), file = new File(["x"], "x.txt", { lastModified: 3 })
  form.append("a", 1)
  form.append("file", file)
  form.append("a", 2)
  form.append("blob", new Blob([], { type: "a/b" }))
  is([form.getAll("a"), form.get("file") === file, file.lastModified], [["1", "2"], true, 3])
  form.set("a", file, "y.txt")
  form.delete("file")
  is([...form].map(([name, value]) => [name, value.name, value.type]),
    [["a", "y.txt", ""], ["blob", "blob", "a/b"]])
})

test("a form as a body", async () => {
  const form = new FormData()
  form.append("ü", "a\r\nb")
  form.append("file", new File([bytes(0, 255)], "d/f.bin"))
  const copy = await new Response(form).formData(), file = copy.get("file")
  is([copy.get("ü"), file.name, file.type, await file.bytes()],
    ["a\r\nb", "d/f.bin", "application/octet-stream", [0, 255]])
  is([...await new Response(new URLSearchParams({ a: "b c" })).formData()], [["a", "b c"]])
})
