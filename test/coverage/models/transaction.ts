/** What happens to a call of `transaction`. */
import { defineModel } from "quorate/coverage";
import { transactionMachine } from "#machines/transaction/machine";

export const transactionModel = defineModel(transactionMachine, { name: "transaction" });
