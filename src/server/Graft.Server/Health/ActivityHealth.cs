using System.Diagnostics.Metrics;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Summarizes the running work for health reports and metrics, which must not contain SQL.</summary>
internal static class ActivityHealth
{
    // Shorter writes and queries would be over before anybody could cancel them.
    private static readonly TimeSpan AgeMin = TimeSpan.FromSeconds(1);

    internal static string NameOf(SqlActivityKind kind) =>
        kind switch
        {
            SqlActivityKind.Write => "write",
            SqlActivityKind.Query => "query",
            _ => "transaction",
        };

    internal static NodeVitals AddTo(NodeVitals vitals, SqlActivity[] running) =>
        vitals with
        {
            HasActivity = running.Any(static each => each.Age >= AgeMin || each.Kind == SqlActivityKind.Transaction),
        };

    internal static void AddTo(Meter meter, DatabaseSeries series)
    {
        Gauge(
            "graft.activity.running",
            "{request}",
            "Running writes and queries, and open transactions, by kind.",
            static all => all.Length
        );
        Gauge("graft.activity.oldest", "s", "Age of the oldest running work, by kind.", static all =>
            all.FirstOrDefault()?.Age.TotalSeconds ?? 0
        );
        Gauge(
            "graft.activity.blocking",
            "s",
            "Longest time that running work has kept other writes waiting, by kind.",
            static all =>
                all.Where(static each => each.BlocksWrites)
                    .Select(static each => each.BlockingTime.TotalSeconds)
                    .DefaultIfEmpty()
                    .Max()
        );
        meter.CreateObservableCounter(
            "graft.activity.canceled",
            series.Of(static machine => machine.Activity.Canceled),
            "{request}",
            "Writes, queries and transactions that were canceled by ID."
        );
        meter.CreateObservableCounter(
            "graft.activity.timeouts",
            series.Of(static machine => machine.Activity.TimedOut),
            "{request}",
            "Writes and transactions that were stopped at their time limit."
        );

        void Gauge(string name, string unit, string description, Func<SqlActivity[], double> value) =>
            meter.CreateObservableGauge(name, series.By("graft.kind", machine =>
                {
                    SqlActivity[] running = machine.Activity.List(includesSql: false);
                    return Enum.GetValues<SqlActivityKind>()
                        .Select(kind =>
                            KeyValuePair.Create(NameOf(kind), value(Array.FindAll(running, each => each.Kind == kind)))
                        );
                }), unit, description);
    }
}
