export default function Home() {
  return <b>Gazette</b>
}
