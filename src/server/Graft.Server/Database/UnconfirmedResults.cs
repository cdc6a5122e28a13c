using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Keeps the results of requests that this node ran as a transaction whose commit has an unknown outcome. The log has
/// only a digest of such results. They are valid if the commit succeeded. Thread-safe.
/// </summary>
/// <param name="databases">Returns the number of databases that share the limit; null if there is only one.</param>
internal sealed class UnconfirmedResults(Func<int>? databases = null)
{
    private const int BytesMax = 4 << 20;
    private const int SharedBytesMax = 16 << 20;

    // The approximate size of a result, column or value, without its text.
    private const int Overhead = 40;

    private readonly Lock _gate = new();
    private readonly Queue<(WriteId Commit, SqlAnswer Answer, long Bytes)> _kept = new();
    private long _bytes;

    /// <summary>Keeps a request's results unless they are too large, and evicts the oldest.</summary>
    internal void Add(UnknownOutcomeException commit, SqlAnswer answer)
    {
        commit.IsCommitOnly = true;
        long bytes = (4 * Overhead) + answer.Results.Sum(SizeOf);
        int bytesMax = Math.Min(BytesMax, SharedBytesMax / (databases?.Invoke() ?? 1));
        if (commit.Write.Session == 0 || bytes > bytesMax / 2)
        {
            return;
        }

        lock (_gate)
        {
            _kept.Enqueue((commit.Write, answer, bytes));
            _bytes += bytes;
            while (_bytes > bytesMax)
            {
                _bytes -= _kept.Dequeue().Bytes;
            }
        }
    }

    internal SqlAnswer? Find(WriteId commit)
    {
        lock (_gate)
        {
            return _kept
                .Where(each => each.Commit.Session == commit.Session && each.Commit.Sequence == commit.Sequence)
                .Select(static each => each.Answer)
                .LastOrDefault();
        }
    }

    private static long SizeOf(SqlResult result)
    {
        if (result is not SqlRows rows)
        {
            return Overhead;
        }

        long bytes = rows.Columns.Sum(static each =>
            Overhead + (2L * (each.Name.Length + each.DeclaredType.Length + each.Table.Length))
        );
        for (int row = 0; row < rows.Count && bytes <= BytesMax; row++)
        {
            foreach (SqlValue value in rows[row])
            {
                bytes += Overhead + value.Length;
            }
        }

        return bytes;
    }
}
