using System.Buffers.Text;
using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Graft.Bench.Transactions;

/// <summary>A client that runs transactions in sequence and immediately retries after a conflict.</summary>
/// <param name="server">The node that hosts the transactions.</param>
/// <param name="script">The statements to run.</param>
/// <param name="isOpen">
/// Whether to use interactive transactions. Otherwise each statement is an autocommit request.
/// </param>
/// <param name="isJoined">Whether the begin is sent with the first statement and the commit with the last.</param>
/// <param name="isOptimistic">Whether the transactions take no write lock.</param>
/// <param name="pause">The delay before each request.</param>
/// <param name="window">Signals when to measure and when to stop.</param>
/// <param name="tally">Collects the measurements.</param>
internal sealed class TransactionClient(
    Uri server,
    TransactionScript script,
    bool isOpen,
    bool isJoined,
    bool isOptimistic,
    TimeSpan pause,
    LoadWindow window,
    TransactionTally tally
) : LoopClient(server, pause)
{
    private const int Created = 201;
    private const int Done = 200;
    private const int Conflict = 409;

    private string _name = "";
    private TransactionTally.Request _pendingRequest;
    private ScriptStatement _statement;
    private int _step;
    private int _commits;
    private bool _isFirstTry;
    private long _began;

    // A queue of slow clients can exceed the default timeout.
    private string Options => isOptimistic ? "optimistic" : "timeout=5m";

    internal override void Start() => Next();

    protected override bool GoOn(int status, long ticks)
    {
        bool isMeasured = window.IsMeasured;
        if (isMeasured)
        {
            tally.Note(_pendingRequest, ticks);
        }

        switch (_pendingRequest, status)
        {
            case (TransactionTally.Request.Begin, Created):
                _name = $"?tx={ReadName("\"transaction\":\""u8, (byte)'"')}";
                return Execute(last: 0);
            case (TransactionTally.Request.Statement, Done) when Answer.IndexOf("\"error\""u8) < 0:
                _name = isJoined && _step == 0 ? $"?tx={ReadName("\r\nX-Graft-Transaction: "u8, (byte)'\r')}" : _name;
                _step++;
                return Execute(ReadNumber(_statement.IsQuery ? "\"values\":[["u8 : "\"last_insert_id\":"u8));
            case (TransactionTally.Request.Commit, Done):
                return End();
            case (_, Conflict):
                if (isMeasured)
                {
                    tally.NoteConflict();
                }

                _isFirstTry = false;
                return !window.IsOver(_commits) && Begin();
            default:
                throw Refused();
        }
    }

    private bool Next()
    {
        script.Renew();
        (_isFirstTry, _began) = (true, Stopwatch.GetTimestamp());
        return Begin();
    }

    private bool End()
    {
        if (window.IsMeasured)
        {
            tally.NoteCommitted(Stopwatch.GetTimestamp() - _began, _isFirstTry);
        }

        return !window.IsOver(++_commits) && Next();
    }

    private bool Begin()
    {
        (_step, _name) = (0, isJoined ? $"?tx=begin&{Options}" : "");
        if (!isOpen || isJoined)
        {
            return Execute(last: 0);
        }

        _pendingRequest = TransactionTally.Request.Begin;
        Send($"/api/v1/transactions?{Options}", "");
        return true;
    }

    private bool Execute(long last)
    {
        if (script.Next(_step, last) is not { } statement)
        {
            if (!isOpen || isJoined)
            {
                return End();
            }

            _pendingRequest = TransactionTally.Request.Commit;
            Send($"/api/v1/transactions/commit{_name}", "");
            return true;
        }

        (_pendingRequest, _statement) = (TransactionTally.Request.Statement, statement);
        var body = new StringBuilder("[[\"").Append(statement.Sql).Append('"');
        foreach (long value in statement.Values)
        {
            body.Append(CultureInfo.InvariantCulture, $",{value}");
        }

        string end = isJoined && _step == script.Length - 1 ? "&commit" : "";
        Send($"/db/{(statement.IsQuery ? "query" : "execute")}{_name}{end}", body.Append("]]").ToString());
        return true;
    }

    private string ReadName(ReadOnlySpan<byte> before, byte end)
    {
        ReadOnlySpan<byte> rest = After(before);
        return Encoding.ASCII.GetString(rest[..rest.IndexOf(end)]);
    }

    // An UPDATE has no last rowid.
    private long ReadNumber(ReadOnlySpan<byte> name) =>
        Utf8Parser.TryParse(After(name), out long number, out _) ? number : 0;

    private ReadOnlySpan<byte> After(ReadOnlySpan<byte> name)
    {
        int at = Answer.IndexOf(name);
        return at < 0 ? default : Answer[(at + name.Length)..];
    }
}
