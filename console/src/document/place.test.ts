import { expect, test } from "vitest";
import { actionKey } from "./actions";
import { parsePlace, printPlace } from "./place";
import { describePlace } from "./place-words";

test.each(["cart", "stage", "deadline", "escalate", "do", "enter", "on_move"])(
  "a location is parsed correctly when its stage is named %s",
  (stage) => {
    expect(parsePlace(`stage/${stage}`)).toEqual({ stage, part: "" });
    expect(parsePlace(printPlace(stage, "transition", 1))).toEqual({ stage, part: "transition", index: 1 });
    expect(parsePlace(`stage/${stage}/enter/2`)).toEqual({ stage, part: "enter", action: 2 });
    expect(actionKey(`stage/${stage}/deadline/0/escalate/1`)).toBe(actionKey(["deadline", "escalate", 1]));
    expect(actionKey(`stage/${stage}/transition/2/do/0`)).toBe(actionKey(["transitions", 2, "do", 0]));
  },
);

test("journey locations get readable descriptions", () => {
  expect(describePlace("stage/documents_submitted/transition/0/do/1")).toBe("Documents submitted, transition 1");
  expect(describePlace("stage/signed_up/enter/0")).toBe("Signed up, on entering");
  expect(describePlace("stage/signed_up")).toBe("Signed up");
  expect(describePlace("exit/0")).toBe("exit rule 1");
});

test("journey-level locations have no stage", () => {
  expect(parsePlace("deadline/0/escalate/1")).toEqual({ part: "deadline", index: 0, action: 1 });
  expect(parsePlace("on_move/1")).toEqual({ part: "on_move", action: 1 });
});
