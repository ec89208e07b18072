export { Editor, type EditorHandle, type EditorProblem, type TextState } from "./editor";
