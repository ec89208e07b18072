// Fields whose code is not part of the builder's first download.
import { type ComponentProps, type ComponentType, createElement, useEffect, useState } from "react";
import type * as Forms from "./audience-fields";

let formsModule: typeof Forms | undefined;

export async function loadForms() {
  formsModule ??= await import("./audience-fields");
  return formsModule;
}

/** Renders nothing until the code has arrived. React.lazy would wait at least 300 ms, and move the form under the pointer. */
const lazyForm =
  <Name extends keyof typeof Forms>(name: Name) =>
  (props: ComponentProps<(typeof Forms)[Name]>) => {
    const [loaded, setLoaded] = useState(formsModule);
    useEffect(() => {
      // Throwing in an update hands the error to the page's error boundary.
      loadForms().then(setLoaded, (error: unknown) =>
        setLoaded(() => {
          throw error;
        }),
      );
    }, []);
    return loaded && createElement(loaded[name] as ComponentType<object>, props);
  };

export const AddAudienceStep = lazyForm("AddAudienceStep");
export const AssigneeField = lazyForm("AssigneeField");
export const AudienceEntry = lazyForm("AudienceEntry");
export const AudienceField = lazyForm("AudienceField");
export const DateEntry = lazyForm("DateEntry");
export const JourneyConditionRows = lazyForm("JourneyConditionRows");
