/** A machine with long, nested names, which strain the page's layout. */
import { assign, createMachine } from "xstate";

export const claim = createMachine({
  id: "householdInsuranceClaimWithSupportingDocuments",
  context: {
    policyHolder: { name: "Ada", correspondenceAddress: { street: "12 Long Meadow Lane", town: "Northampton" } },
    supportingDocuments: ["uploads/2027/01/photographs-of-the-kitchen-ceiling-after-the-storm.zip"],
    assessment: { numberOfSubmissions: 0 },
  },
  initial: "collectingSupportingDocuments",
  states: {
    collectingSupportingDocuments: {
      on: {
        submitForIndependentAssessment: {
          target: "underIndependentAssessment",
          actions: assign({ assessment: { numberOfSubmissions: 1 } }),
        },
      },
    },
    underIndependentAssessment: {
      initial: "schedulingTheSiteInspection",
      on: {
        requestFurtherSupportingDocuments: "collectingSupportingDocuments",
        withdrawTheClaimBeforeItsAssessmentHasBeenCompleted: "withdrawn",
      },
      states: {
        schedulingTheSiteInspection: {
          initial: "waitingForAvailableAppointments",
          states: { waitingForAvailableAppointments: {} },
        },
      },
    },
    withdrawn: {},
  },
});
