namespace Graft.Sqlite;

/// <summary>A query, for the <see cref="ActivityMonitor"/>.</summary>
internal sealed class RunningQuery(ReaderQuery query, CancellationTokenSource stop) : IStoppableWork
{
    public SqlActivityKind Kind => SqlActivityKind.Query;

    public string User => query.User ?? query.Asker.User;

    public string Application => ApplicationParameter.Read(new SqlItemReader(new SqlByteReader(query.Items)));

    public string Sql => TrackedWork.SqlOf(new SqlItemReader(new SqlByteReader(query.Items)));

    public void Interrupt(SqlFailure reason) => stop.Cancel();
}
