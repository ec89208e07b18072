// The people who have access to a workspace.
import { createElement, useState } from "react";
import { useRead } from "../../api";
import { People, type Person, profileTitle } from "../../api/access/people";
import { useSession } from "../../api/access/session";
import {
  CliEquivalent,
  Button,
  type Column,
  EmptyState,
  Menu,
  Notice,
  Panel,
  MutedText,
  SearchField,
  ReadResult,
  Table,
  Tag,
  Time,
} from "../../components";
import { LoginPolicy } from "./login-policy";
import {
  DisablePersonDialog,
  EnablePersonDialog,
  EndSessionsDialog,
  RemovePersonDialog,
  ResetCodesDialog,
} from "./offboarding";
import {
  ChangeProfileDialog,
  InviteDialog,
  type IssuedInvitation,
  IssuedLinkDialog,
  ResetDialog,
} from "./people-dialogs";
import type { SectionProps } from "./sections";
import style from "./settings.module.css";
import { useWorkspaceTitles } from "./use-workspace-titles";

function PersonStatus({ person }: { person: Person }) {
  if (person.status === "disabled")
    return (
      <Tag tone="bad" icon="warning">
        disabled
      </Tag>
    );
  if (person.status === "expired") {
    return (
      <Tag tone="bad" icon="warning">
        link expired
      </Tag>
    );
  }
  if (person.status !== "active") {
    return (
      <Tag tone="warn" icon="clock">
        {person.status === "reset" ? "password reset" : "invited"}
      </Tag>
    );
  }
  return person.lastLoginAt !== undefined && <Time at={person.lastLoginAt} />;
}

const dialogs = {
  ChangeProfile: ChangeProfileDialog,
  Reset: ResetDialog,
  Remove: RemovePersonDialog,
  Disable: DisablePersonDialog,
  Enable: EnablePersonDialog,
  EndSessions: EndSessionsDialog,
  ResetCodes: ResetCodesDialog,
};

type OpenDialog = { kind: "invite" } | { kind: keyof typeof dialogs; person: Person };

export default function PeopleSection({ workspace }: SectionProps) {
  const session = useSession();
  // A cluster-wide administrator also sees people from other workspaces, and those who have lost all access.
  const scope = session.can("members.read") ? "*" : workspace;
  const read = useRead(People.method.list, { workspace: scope });
  const [search, setSearch] = useState("");
  const [action, setAction] = useState<OpenDialog>();
  const [issued, setIssued] = useState<IssuedInvitation>();
  const mayWrite = session.can("members.write", workspace);
  const mayChange = ({ grants }: Person) =>
    session.can("members.write") || (mayWrite && grants.every((grant) => grant.workspace !== "*"));
  const workspaceTitle = useWorkspaceTitles();
  const workspaceSuffix = (name: string) => (name === workspace ? "" : ` in ${workspaceTitle(name)}`);
  const columns: Column<Person>[] = [
    {
      key: "name",
      title: "Person",
      main: true,
      render: ({ email, settings, provider, oneTimeCodes }) => (
        <>
          <div>{settings?.name || email}</div>
          <MutedText>
            {[settings?.name && email, provider && `via ${provider}`, oneTimeCodes && "one-time codes"]
              .filter(Boolean)
              .join(" · ")}
          </MutedText>
        </>
      ),
    },
    {
      key: "profile",
      title: "Profile",
      render: ({ grants }) =>
        grants.length === 0 ? (
          <MutedText>No access</MutedText>
        ) : (
          grants.map((grant) => (
            <div key={grant.workspace}>
              {profileTitle(grant.profile)}
              <MutedText>
                {workspaceSuffix(grant.workspace)}
                {grant.external && " (mapped)"}
              </MutedText>
            </div>
          ))
        ),
    },
    { key: "status", title: "Last login", render: (person) => <PersonStatus person={person} /> },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (person) => {
        if (!mayChange(person)) return null;
        const open = (kind: keyof typeof dialogs) => () => setAction({ kind, person });
        // Someone from another workspace has no ID here until they accept.
        const isMember = person.id !== 0n;
        const isOther = isMember && person.id !== session.principal?.id;
        return (
          <span className={style.buttons}>
            {isMember && (
              <Button small onClick={open("ChangeProfile")}>
                Edit…
              </Button>
            )}
            {isOther && person.provider === "" && (
              <Button small onClick={open("Reset")}>
                {person.lastLoginAt === undefined ? "Resend…" : "Reset password…"}
              </Button>
            )}
            <Button small onClick={open("Remove")}>
              Remove…
            </Button>
            {isOther && (
              <Menu
                small
                label={`More actions for ${person.email}`}
                items={[
                  person.status === "active" && { label: "End sessions…", run: open("EndSessions") },
                  person.oneTimeCodes && { label: "Reset one-time codes…", run: open("ResetCodes") },
                  person.status === "disabled"
                    ? { label: "Enable…", run: open("Enable") }
                    : { label: "Disable…", run: open("Disable"), danger: true },
                ]}
              />
            )}
          </span>
        );
      },
    },
  ];
  const wanted = search.trim().toLowerCase();
  const matches = ({ email, settings }: Person) => `${email} ${settings?.name ?? ""}`.toLowerCase().includes(wanted);
  const shared = { workspace, scope, issue: setIssued, close: () => setAction(undefined) };
  return (
    <>
      {!session.guarded && (
        <Notice tone="warn">
          This cluster doesn’t require a login. You can invite people now, and then run{" "}
          <code>sojourn access enable</code>.
        </Notice>
      )}
      <Panel
        title="People"
        flush
        beside={
          <span className={style.buttons}>
            <SearchField label="Search people" value={search} set={setSearch} />
            {mayWrite && (
              <Button small onClick={() => setAction({ kind: "invite" })}>
                Invite…
              </Button>
            )}
          </span>
        }
      >
        <ReadResult read={read}>
          {({ people }) =>
            people.some(matches) ? (
              <Table caption="People" columns={columns} rows={people.filter(matches)} keyOf={({ email }) => email} />
            ) : (
              <EmptyState title={people.length === 0 ? "Nobody has been invited yet" : "Nobody matches your search"} />
            )
          }
        </ReadResult>
      </Panel>
      {session.can("cluster.read") && <LoginPolicy />}
      <CliEquivalent>sojourn user list</CliEquivalent>
      {action?.kind === "invite" && <InviteDialog {...shared} />}
      {action && action.kind !== "invite" && createElement(dialogs[action.kind], { ...shared, person: action.person })}
      {issued && !action && <IssuedLinkDialog issued={issued} close={() => setIssued(undefined)} />}
    </>
  );
}
