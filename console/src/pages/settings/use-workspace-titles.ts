import { workspaceTitle } from "../../api/access/people";
import { useWorkspaces } from "../../api/workspaces/workspaces";

/** Looks up what the workspace switcher calls a workspace. `*` stands for all of them. */
export function useWorkspaceTitles(): (name: string) => string {
  const workspaces = useWorkspaces().data?.workspaces;
  return (name) => workspaces?.find((one) => one.name === name)?.title || workspaceTitle(name);
}
