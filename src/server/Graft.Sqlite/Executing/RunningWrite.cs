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

    public string Application =>
        SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) switch
        {
            SqlCommandKind.Statements => ApplicationParameter.Read(body),
            SqlCommandKind.Transaction => CallsOf(body).Select(ApplicationParameter.Read).FirstOrDefault(""),
            _ => "",
        };

    public string Sql =>
        SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) switch
        {
            SqlCommandKind.Statements => TrackedWork.SqlOf(body),
            SqlCommandKind.Transaction => SqlOfCommit(body),
            _ => SqlWire.Describe(command, includeUser: false),
        };

    public bool IsBlocking => monitor.AreWritesWaiting;

    public TimeSpan TimeLimit => session.Limits.Allowed;

    public void Interrupt(SqlFailure reason) => session.Connection.Abandon();

    private static string SqlOfCommit(ReadOnlyMemory<byte> body)
    {
        const int CallsMax = 50;
        return string.Join("; ", CallsOf(body).Take(CallsMax).Select(TrackedWork.SqlOf).Prepend("BEGIN"));
    }

    private static IEnumerable<ReadOnlyMemory<byte>> CallsOf(ReadOnlyMemory<byte> commit) =>
        TransactionCodec.Read(commit, out _).Select(static call => call.Body).Where(static body => !body.IsEmpty);
}
