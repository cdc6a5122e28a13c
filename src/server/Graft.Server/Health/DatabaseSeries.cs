using System.Diagnostics.Metrics;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Observes a value in each database. Only the series of named databases have a tag for that.</summary>
/// <param name="cluster">Lists the named databases.</param>
/// <param name="first">The default database; null if the node has none.</param>
internal sealed class DatabaseSeries(ClusterView cluster, SqliteStateMachine? first)
{
    /// <summary>Returns the callback of an instrument with one series for each database.</summary>
    internal Func<IEnumerable<Measurement<T>>> Of<T>(Func<SqliteStateMachine, T> value)
        where T : struct => () => List().Select(each => new Measurement<T>(value(each.Machine), each.Tags));

    /// <summary>Returns the callback of an instrument whose series also have another tag.</summary>
    internal Func<IEnumerable<Measurement<T>>> By<T>(
        string tag,
        Func<SqliteStateMachine, IEnumerable<KeyValuePair<string, T>>> values
    )
        where T : struct =>
        () =>
            from each in List()
            from pair in values(each.Machine)
            select new Measurement<T>(pair.Value, each.Tags.Append(new(tag, pair.Key)));

    private IEnumerable<(SqliteStateMachine Machine, KeyValuePair<string, object?>[] Tags)> List()
    {
        if (first is not null)
        {
            yield return (first, []);
        }

        foreach (HostedDatabase database in cluster.NamedDatabases.Where(static each => each.IsOpen))
        {
            yield return (
                database.Machine,
                [new("graft.database", database.Name), new("graft.group", $"{database.Id}")]
            );
        }
    }
}
