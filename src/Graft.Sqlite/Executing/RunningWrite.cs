namespace Graft.Sqlite;

/// <summary>The command that the leader is executing, for the <see cref="ActivityMonitor"/>.</summary>
internal sealed class RunningWrite(ActivityMonitor monitor, WriterSession session, ReadOnlyMemory<byte> command)
    : IStoppableWork
{
    public SqlActivityKind Kind => SqlActivityKind.Write;

    public string User
    {
        get
        {
            try
            {
                return CommandSender.IsPresent(command.Span)
                    ? CommandSender.Read(command, out _).User
                    : SqlWire.UserOf(command) ?? "";
            }
            catch (SqlFormatException)
            {
                return "";
            }
        }
    }

    public string Sql => SqlWire.Describe(command, includeUser: false);

    public bool IsBlocking => monitor.AreWritesWaiting;

    public TimeSpan TimeLimit => session.Limits.Allowed;

    public void Interrupt(SqlFailure reason) => session.Connection.Abandon();
}
