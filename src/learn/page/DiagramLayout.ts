/** The layout of the diagram: nodes on a ring, with clients beside it or, on a narrow screen, below it. */
import type { Scene } from "../chapters/Chapter.ts"
import { storageName } from "../Clients.ts"
import type { World } from "../World.ts"

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Layout {
  readonly width: number
  readonly height: number
  readonly nodeRadius: number
  readonly positions: ReadonlyMap<string, Point>
}

interface Frame {
  readonly width: number
  readonly height: number
  readonly nodeRadius: number
  readonly center: Point
  readonly radius: number
  readonly client: (at: number) => Point
  readonly storage: Point
}

/** The diagram's dimensions on a wide screen. The scene is centered, whether or not it includes clients. */
const wide = (scene: Scene): Frame => {
  const left = { nodes: 390, logs: 390, clients: 262, storage: 218 }[scene]
  return {
    width: 780,
    height: 444,
    nodeRadius: 41,
    center: { x: left, y: 238 },
    radius: 164,
    client: (at) => ({ x: left + 306, y: 88 + at * 134 }),
    storage: { x: left + 492, y: 222 }
  }
}

const narrow = (scene: Scene): Frame => ({
  width: 390,
  height: { nodes: 388, logs: 388, clients: 472, storage: 556 }[scene],
  nodeRadius: 36,
  center: { x: 195, y: 200 },
  radius: 146,
  client: (at) => ({ x: 66 + at * 129, y: 432 }),
  storage: { x: 195, y: 522 }
})

/** Computes the position of each node, client and the storage. Elements that the scene omits get no position. */
export const layoutOf = ({ clients, nodes }: World, scene: Scene, isNarrow: boolean): Layout => {
  const frame = isNarrow ? narrow(scene) : wide(scene)
  const positions = new Map<string, Point>()
  // A ring of five has no node at its lowest point. Larger rings may, so they shrink to fit.
  const less = nodes.length > 5 ? 17 : 0
  nodes.forEach(({ id }, at) => {
    const angle = (at / nodes.length) * 2 * Math.PI - Math.PI / 2
    positions.set(id, {
      x: frame.center.x + (frame.radius - less) * Math.cos(angle),
      y: frame.center.y - less + (frame.radius - less) * Math.sin(angle)
    })
  })
  if (scene === "clients" || scene === "storage") {
    clients.forEach(({ name }, at) => positions.set(name, frame.client(at)))
  }
  if (scene === "storage") positions.set(storageName, frame.storage)
  return { width: frame.width, height: frame.height, nodeRadius: frame.nodeRadius, positions }
}

/** Returns a message's position on its way between two shapes. It keeps `gap` away so that labels stay visible. */
export const between = (from: Point, to: Point, part: number, gap: number): Point => {
  const [x, y] = [to.x - from.x, to.y - from.y]
  const length = Math.hypot(x, y)
  const along = (gap + part * Math.max(0, length - 2 * gap)) / length
  return { x: from.x + x * along, y: from.y + y * along }
}
