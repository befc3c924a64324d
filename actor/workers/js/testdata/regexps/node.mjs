// Prints the answers of Node.js to the first seeds, two lines for each.
import { answer, answerOfLastMatch } from "./cases.js"

for (let seed = 0; seed < Number(process.argv[2]); seed++) {
  console.log(answer(seed))
  console.log(answerOfLastMatch(seed))
}
