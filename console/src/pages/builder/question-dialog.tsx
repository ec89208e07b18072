// Asks the question that an edit could not settle by itself.
import { Button } from "../../components";
import { Dialog, DialogForm } from "../../components/dialog";
import type { Edit, EditQuestion } from "./edits";

interface QuestionDialogProps {
  question: EditQuestion;
  act: (edit: Edit) => void;
  close: () => void;
}

export const QuestionDialog = ({ question, act, close }: QuestionDialogProps) => (
  <Dialog title={question.title} close={close}>
    <DialogForm buttons={<Button onClick={close}>Cancel</Button>}>
      <p>{question.text}</p>
      {question.answers.map(({ label, edit }, index) => (
        <Button key={index} onClick={() => act(edit)}>
          {label}
        </Button>
      ))}
    </DialogForm>
  </Dialog>
);
