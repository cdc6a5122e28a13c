using System.Diagnostics.Metrics;
using Graft.Consensus;

namespace Graft;

/// <summary>Publishes the latest <see cref="HealthReport"/> as metrics.</summary>
/// <remarks>
/// The state is the value, not a tag. The series therefore never change, and an alert's pending period continues when
/// a condition gets worse.
/// </remarks>
internal sealed class HealthGauges
{
    private readonly Instrument[] _gauges;

    internal HealthGauges(Meter meter, NodeId node) =>
        _gauges = [
            meter.CreateObservableGauge(
                "graft.health.condition",
                () => States(static _ => true),
                "{state}",
                "Worst state of a health condition in the cluster: 0 ok, 1 warning, 2 unknown, 3 failing."
            ),
            meter.CreateObservableGauge(
                "graft.health.node_condition",
                () => States(condition => condition.Node == node),
                "{state}",
                "State of a health condition that concerns this node, with the same values."
            ),
            meter.CreateObservableGauge(
                "graft.health.writable",
                () => Read() is { CanWrite: true } ? 1L : 0,
                "{cluster}",
                "1 if writes are expected to succeed, else 0."
            ),
            meter.CreateObservableGauge(
                "graft.health.tolerance",
                () => (long)(Read()?.CanLose ?? 0),
                "{voter}",
                "Number of additional voters that are known to be able to fail."
            ),
            meter.CreateObservableGauge(
                "graft.backup.age",
                BackupAge,
                "s",
                "Age of the last backup of the least recently saved database. Absent if there is no backup."
            ),
        ];

    /// <summary>The conditions that nodes evaluate periodically. A zero for any other would be a false "ok".</summary>
    internal static IEnumerable<ConditionKind> Kinds =>
        HealthReport.Catalog.Except([
            MachineRules.Clocks,
            VersionRules.Upgrade,
            .. RestartRules.Kinds,
            .. ServingRules.Kinds,
        ]);

    /// <summary>Returns the latest report, or null if the health is unknown.</summary>
    internal Func<HealthReport?> Read { private get; set; } = static () => null;

    internal bool IsObserved => Array.Exists(_gauges, static gauge => gauge.Enabled);

    private IEnumerable<Measurement<double>> BackupAge() =>
        Read() is { } health && BackupRules.FindAge(health.Facts.Vitals) is { } age ? [new(age.TotalSeconds)] : [];

    private IEnumerable<Measurement<long>> States(Func<Condition, bool> counts) =>
        Read() is { } health
            ? Kinds.Select(kind =>
                Measure(
                    kind,
                    health
                        .Conditions.Where(each => each.Id == kind.Id && counts(each))
                        .Select(static each => each.State)
                        .DefaultIfEmpty(ConditionState.Ok)
                        .Max()
                )
            )
            : [Measure(EvidenceRules.Gap, ConditionState.Unknown)];

    private static Measurement<long> Measure(ConditionKind kind, ConditionState state) =>
        new((long)state, new("graft.condition", kind.Id), new("graft.question", Condition.KeyOf(kind.Question)));
}
