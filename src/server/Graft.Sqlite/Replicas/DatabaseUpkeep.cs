namespace Graft.Sqlite;

/// <summary>The background writes that applied commands make necessary.</summary>
/// <param name="queries">Reads the database.</param>
/// <param name="time">The clock.</param>
internal sealed class DatabaseUpkeep(QueryService queries, TimeProvider time) : IDisposable
{
    internal AbandonedUploads Uploads { get; } = new(queries, time);

    internal StatisticsSchedule Statistics { get; } = new(queries, time);

    /// <summary>The rounds that convert an old database.</summary>
    internal PeriodicWork Conversion { get; } = new(time, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));

    public void Dispose()
    {
        Conversion.Dispose();
        Uploads.Dispose();
        Statistics.Dispose();
    }

    /// <summary>Sets the group to which the writes are proposed.</summary>
    internal void Attach(GraftGroup group, Func<bool> isSpaceShort)
    {
        Uploads.Attach(group, isSpaceShort);
        Statistics.Attach(group);
    }

    internal void OnApplied(in AppliedEffects applied, bool changesPages)
    {
        SqlCommandKind kind = SqlCommandCodec.PeekOwnKind(applied.Command);
        Statistics.OnApplied(kind, changesPages, applied.Result);
        if (kind is SqlCommandKind.PartsBegin or SqlCommandKind.LoadBegin)
        {
            Uploads.Wake();
        }
    }
}
