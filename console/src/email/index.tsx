// The email editor for other pages, loaded when it is first shown.
import { Suspense, lazy } from "react";
import { LoadingSkeleton } from "../components";
import type { EmailEditorProps } from "./email-editor";
import type { TemplateDialogProps } from "./template-dialog";

const LazyEmailEditor = lazy(() => import("./email-editor"));
const LazyTemplateDialog = lazy(() => import("./template-dialog"));

export const EmailEditor = (props: EmailEditorProps) => (
  <Suspense fallback={<LoadingSkeleton lines={8} />}>
    <LazyEmailEditor {...props} />
  </Suspense>
);

export const TemplateDialog = (props: TemplateDialogProps) => (
  <Suspense>
    <LazyTemplateDialog {...props} />
  </Suspense>
);
