// Creates or updates customers from a contact list, without starting a journey.
import type { WorkspaceRoute } from "../../../routing";
import { CliEquivalent, Button, Page, MutedText } from "../../../components";
import { shellQuote } from "../../../format/shell";
import type { ImportJob } from "../../../api/customers/imports";
import { ButtonHint } from "../file-fields";
import { ImportFlow } from "../flow";
import style from "../imports.module.css";
import { type ImportState, useImport } from "../use-import";
import { customerOutcome } from "./customer-outcome";
import { listFile, ListView } from "./list-view";
import { type ListOptions, useList } from "./use-list";

const toOptions = (value: ListOptions) => ({ kind: { case: "customers", value } }) as const;

function CustomerForm({ state, job }: { state: ImportState; job: ImportJob }) {
  const saved = job.options?.kind.case === "customers" ? job.options.kind.value : undefined;
  const list = useList({ job, saved, toOptions, when: state.isEditing });
  return (
    <>
      <ListView job={job} list={list} consentHint="Opt-outs are recorded, and no one is resubscribed" />
      {list.file && (
        <div className={style.buttons}>
          <Button look="primary" disabled={!list.isReady} onClick={() => state.review(list.options)}>
            Review
          </Button>
          <ButtonHint isReading={list.preview.isReading}>
            {list.idQuestions.length > 0
              ? "First choose the ID columns under Connected applications."
              : "Nothing changes until you confirm."}
          </ButtonHint>
        </div>
      )}
      <CliEquivalent>{`sojourn customer import ${shellQuote(job.files[0]?.name ?? "")}${list.flags}`}</CliEquivalent>
    </>
  );
}

export default function ImportPage({ place }: { place: Extract<WorkspaceRoute, { page: "customer-import" }> }) {
  const state = useImport(place);
  return (
    <Page title="Import customers" named="Import customers" beside="Add or update people without starting a journey">
      <ImportFlow
        state={state}
        defaults={toOptions({})}
        file={listFile("Contact list")}
        renderForm={(job) => <CustomerForm state={state} job={job} />}
        outcome={(job) => customerOutcome(job, state.back)}
      >
        {!state.job && (
          <MutedText>Upload exports from Mailchimp, HubSpot, Shopify and Customer.io as they are.</MutedText>
        )}
      </ImportFlow>
    </Page>
  );
}
