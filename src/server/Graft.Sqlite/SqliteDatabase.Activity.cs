namespace Graft.Sqlite;

/// <content>Lists and cancels running work.</content>
public sealed partial class SqliteDatabase
{
    /// <summary>
    /// Lists this node's running queries and open transactions, oldest first. Under effects replication, the leader
    /// also lists the write that it is executing.
    /// </summary>
    public IReadOnlyList<SqlActivity> ListActivity() => Machine.Activity.List(includesSql: true);

    /// <summary>Stops a write, query or transaction on this node. Its caller gets <c>SQLITE_ABORT</c>.</summary>
    /// <param name="id">The <see cref="SqlActivity.Id"/>.</param>
    /// <returns>True if the work will have no effect; false if it has already ended or is on another node.</returns>
    public bool Cancel(string id)
    {
        bool isCanceled = Machine.Activity.Cancel(id);
        AuditEvent
            .InProcess(AuditEvent.DescribeCancel(id ?? ""))
            .Write(Group.Events, isCanceled ? AuditEvent.Succeeded : AuditEvent.Rejected);
        return isCanceled;
    }
}
