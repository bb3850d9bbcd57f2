/** The mutants of the Python client that change no observable behavior. */
import type { Equivalent } from "../Area.ts"

export const equivalents: ReadonlyArray<Equivalent> = [
  {
    file: "_session.py",
    source: "self.keeps = False",
    change: "self.keeps = False -> self.keeps = None",
    reason: "Only the truth value is used."
  },
  {
    file: "_lock.py",
    source: "keeps = False",
    change: "self._session.keeps = False -> self._session.keeps = None",
    reason: "Only the truth value is used."
  },
  {
    file: "_session.py",
    source: "self.has_block = False",
    change: "self.has_block = False -> self.has_block = None",
    reason: "Only the truth value is used."
  },
  {
    file: "_lock.py",
    source: "self._has_released = False",
    change: "self._has_released = False -> self._has_released = None",
    reason: "Only the truth value is used."
  },
  {
    file: "_lock.py",
    source: "self._is_detached = False",
    change: "self._is_detached = False -> self._is_detached = None",
    reason: "Only the truth value is used."
  },
  {
    file: "_renewer.py",
    source: "is_reusable = False",
    change: "session.is_reusable = False -> session.is_reusable = None",
    reason: "Only the truth value is used."
  },
  {
    file: "_session.py",
    source: "self.keep_until = -math.inf",
    change: "self.keep_until = -math.inf -> self.keep_until = None",
    reason: "The value is read only after the grant has replaced it."
  },
  {
    file: "_session.py",
    source: "self.keep_until = -math.inf",
    change: "-math.inf -> +math.inf",
    reason: "The value is read only after the grant has replaced it."
  },
  {
    file: "_acquisition.py",
    source: "token = None",
    change: "token = None -> token = \"\"",
    reason: "Both values differ from every token."
  }
]
