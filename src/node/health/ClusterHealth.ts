/**
 * The conclusions that a node draws from successive surveys: the diagnoses, whether to report as unready, and whether
 * to delay its candidacy. Each conclusion must persist for several checks before it takes effect.
 */
import { diagnose, type Diagnosis, shouldDelayCandidacy, shouldReportUnready } from "./Diagnosis.ts"
import { Hysteresis } from "./Hysteresis.ts"
import type { Vitals } from "./Measurements.ts"
import type { Survey } from "./Survey.ts"

export interface Changes {
  readonly began: ReadonlyArray<Diagnosis>
  readonly ended: ReadonlyArray<Diagnosis>
}

export class ClusterHealth {
  /** The latest wording of each recent finding, by subject and cause. */
  readonly #findings = new Map<string, { readonly diagnosis: Diagnosis; readonly state: Hysteresis }>()
  readonly #tooSlow = new Hysteresis(2)
  readonly #sick = new Hysteresis(2)
  #diagnoses: ReadonlyArray<Diagnosis> = []
  #isOverloaded = false
  #saturatedChecksLeft = 0

  /** The current diagnoses of all members. */
  get diagnoses(): ReadonlyArray<Diagnosis> {
    return this.#diagnoses
  }

  /** Whether this node cannot serve requests in time while other nodes can. */
  get isTooSlow(): boolean {
    return this.#tooSlow.isOn
  }

  get delaysCandidacy(): boolean {
    return this.#sick.isOn
  }

  /**
   * Whether this node has recently queued or rejected requests, or its leader was saturated. Busy clients connect to
   * the leader, so its followers may be idle. This takes effect at once.
   */
  get isOverloaded(): boolean {
    return this.#isOverloaded || this.#saturatedChecksLeft > 0
  }

  /** Records one check. `local` are diagnoses that the reports do not cover. */
  check(survey: Survey, local: ReadonlyArray<Diagnosis>): Changes {
    this.#tooSlow.check(shouldReportUnready(survey))
    this.#sick.check(shouldDelayCandidacy(survey))
    const found = new Map([...diagnose(survey), ...local].map((diagnosis) => [keyOf(diagnosis), diagnosis]))
    for (const [key, diagnosis] of found) {
      this.#findings.set(key, { diagnosis, state: this.#findings.get(key)?.state ?? new Hysteresis(findingChecks) })
    }
    const [began, ended, current]: [Array<Diagnosis>, Array<Diagnosis>, Array<Diagnosis>] = [[], [], []]
    for (const [key, { diagnosis, state }] of this.#findings) {
      const wasOn = state.isOn
      if (state.check(found.has(key))) current.push(diagnosis)
      if (state.isOn !== wasOn) (wasOn ? ended : began).push(diagnosis)
      if (state.isClear) this.#findings.delete(key)
    }
    this.#diagnoses = current
    this.#isOverloaded = [...this.#findings.values()].some(({ diagnosis }) => diagnosis.cause === "overload")
    this.#saturatedChecksLeft = otherLeaderOf(survey)?.isSaturated ? findingChecks : this.#saturatedChecksLeft - 1
    return { began, ended }
  }
}

const findingChecks = 3

const otherLeaderOf = ({ reports, self }: Survey): Vitals | undefined => {
  const leader = reports.get(self)?.leader ?? self
  return leader === self ? undefined : reports.get(leader)
}

const keyOf = ({ cause, nodeId, peer }: Diagnosis): string => `${nodeId} ${cause} ${peer ?? ""}`
