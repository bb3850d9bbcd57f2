/** Makes the property tests repeatable. Set `HOLDFAST_TEST_SEED` to search other inputs. */
import { Arbitrary } from "effect"

Arbitrary.configureGlobal({ check: { seed: process.env["HOLDFAST_TEST_SEED"] ?? 1 } })
