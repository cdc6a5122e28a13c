namespace Graft;

/// <summary>One evaluation of the cluster's health by this node.</summary>
/// <param name="Status">This node's view of the default group.</param>
/// <param name="Reports">The members' own reports.</param>
/// <param name="Health">The result.</param>
/// <param name="Problems">The conditions that need attention, most urgent first.</param>
internal sealed record HealthSample(
    GroupStatus Status,
    IReadOnlyList<MemberReport> Reports,
    HealthReport Health,
    IReadOnlyList<HealthProblem> Problems
);
