namespace Graft.Bench.Transactions;

/// <summary>A client that inserts one row per request, without an interactive transaction.</summary>
/// <param name="server">The node to call.</param>
/// <param name="window">Signals when to measure and when to stop.</param>
internal sealed class PlainWriter(Uri server, LoadWindow window) : LoopClient(server, default)
{
    internal const string Table = "CREATE TABLE plain (id INTEGER PRIMARY KEY, n INTEGER)";

    /// <summary>The number of rows written during the measurement.</summary>
    internal int Count { get; private set; }

    internal override void Start() => Send("/db/execute", "[[\"INSERT INTO plain(n) VALUES (?)\",1]]");

    protected override bool GoOn(int status, long ticks)
    {
        if (status != 200 || Answer.IndexOf("\"error\""u8) >= 0)
        {
            throw Refused();
        }

        Count += window.IsMeasured ? 1 : 0;
        if (window.IsOver(Count))
        {
            return false;
        }

        Start();
        return true;
    }
}
