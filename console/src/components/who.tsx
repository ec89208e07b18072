// The name and reason fields of an operation. Without a login, the name is asked for only where someone must answer for
// the change, and is then remembered.
import { type ReactNode, useState } from "react";
import { currentUserName, setCurrentUserName } from "../format/me";
import { TextArea, TextField } from "./field";

export interface ActorFields {
  /** Describes the required fields that are still blank. */
  needs: string[];
  reason: string;
  /** The name as currently typed. */
  name: string;
  /** Returns the name, and remembers it for next time. */
  actor: () => string;
  fields: ReactNode;
}

interface ActorOptions {
  /** The label of the reason, or false for none. */
  why?: string | false;
  optional?: boolean;
  /** The change must name a person although it needs no reason, as evidence of consent does. */
  signed?: boolean;
}

/** Recorded with the changes of someone who has given no name. */
const UNNAMED_ACTOR = "console";

export function useActorFields({ why = "Reason", optional = false, signed = false }: ActorOptions = {}): ActorFields {
  const [known] = useState(currentUserName);
  const [name, setName] = useState(known);
  const [reason, setReason] = useState("");
  const needsReason = why !== false && !optional;
  const asksForName = known === "" && (needsReason || signed);
  return {
    needs: [
      ...(asksForName && name.trim() === "" ? ["your name"] : []),
      ...(needsReason && reason.trim() === "" ? ["a reason"] : []),
    ],
    reason: reason.trim(),
    name: name.trim(),
    actor: () => {
      if (asksForName) setCurrentUserName(name);
      return name.trim() || UNNAMED_ACTOR;
    },
    fields: (
      <>
        {asksForName && (
          <TextField
            label="Your name"
            hint="Shown next to your changes. You only need to enter it once."
            required
            data-first
            value={name}
            onChange={(event) => setName(event.target.value)}
          />
        )}
        {why !== false && (
          <TextArea
            label={optional ? `${why} (optional)` : why}
            rows={2}
            required={needsReason}
            maxLength={1000}
            data-first={asksForName ? undefined : true}
            value={reason}
            onChange={(event) => setReason(event.target.value)}
          />
        )}
      </>
    ),
  };
}
