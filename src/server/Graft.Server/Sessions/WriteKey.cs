using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// The sequence numbers under which one request of a driver may commit. A statement can need several attempts, because
/// a connection repeats a refused write with more time, and then as a transaction (<see cref="AutocommitRequests"/>).
/// The session stores each refusal, so every attempt needs its own number.
/// </summary>
/// <param name="session">The driver's session, or zero if the request has no key.</param>
/// <param name="number">The driver's number for the request.</param>
internal sealed class WriteKey(ulong session, ulong number)
{
    /// <summary>The code of the error for a write without a key.</summary>
    internal const string Required = "KEY_REQUIRED";

    /// <summary>The code of the error for a second commit with one key.</summary>
    internal const string Used = "KEY_USED";

    /// <summary>
    /// The limit on the result of an autocommit write, a little below what a session stores. A write with a larger
    /// result runs as a transaction, whose commit has a small result and can therefore be looked up.
    /// </summary>
    internal const int ResultBytesMax = SqlRequest.DefaultAnswerBytesMax - 1024;

    // These two must never change, because any node may look up a key. Plain writes and commits have separate numbers,
    // because a commit's result looks like that of a write that changed no rows.
    private const uint FirstCommit = 2;
    private const uint AttemptsMax = 8;

    private uint _next;

    internal ulong Session => session;

    /// <summary>Computes the digest of the request; null if the request continues a transaction.</summary>
    internal Func<ulong>? DigestRequest { private get; set; }

    /// <summary>Whether a write or commit was sent with this key.</summary>
    internal bool IsUsed => _next > 0;

    /// <summary>Whether a statement that used the key has completed, and so may have taken effect.</summary>
    internal bool IsSpent { get; private set; }

    /// <summary>Whether a proxy may repeat the request, which may both begin a transaction and commit it.</summary>
    internal bool CoversWholeTransaction { get; set; }

    /// <summary>Whether the request has tried to begin such a transaction.</summary>
    internal bool HasBegun { get; set; }

    /// <summary>Whether another copy of the request has used the number for that transaction's commit.</summary>
    internal bool IsRepeated { get; set; }

    /// <summary>The IDs of all possible attempts. At most one of them takes effect.</summary>
    internal IEnumerable<WriteId> Attempts =>
        Enumerable.Range(0, (int)AttemptsMax).Select(attempt => new WriteId(default, session, First + (ulong)attempt));

    private ulong First => number * AttemptsMax;

    /// <summary>Returns whether one of the <see cref="Attempts"/> is a transaction's commit.</summary>
    internal static bool IsCommit(WriteId attempt) => attempt.Sequence % AttemptsMax >= FirstCommit;

    /// <summary>Returns the number for a plain write, and acknowledges the results of all earlier keys.</summary>
    /// <exception cref="RequestRefusedException">The request may not write.</exception>
    internal WriteOptions NextWrite() => Take(_next, end: FirstCommit);

    /// <summary>Like <see cref="NextWrite"/>, for a transaction's commit.</summary>
    internal WriteOptions NextCommit() =>
        Take(Math.Max(_next, FirstCommit), end: AttemptsMax) with
        {
            RequestDigest = DigestRequest?.Invoke() ?? RequestDigest.Commit,
        };

    /// <summary>Returns the number of <see cref="NextCommit"/> without using it.</summary>
    internal WriteOptions PeekCommit() =>
        _next < AttemptsMax ? new() { Session = session, Sequence = First + Math.Max(_next, FirstCommit) } : default;

    /// <summary>Called when a statement has completed, successfully or with a SQL error.</summary>
    internal void EndStatement() => IsSpent = IsUsed;

    private WriteOptions Take(uint attempt, uint end)
    {
        if (session == 0)
        {
            throw new RequestRefusedException("nothing was written, because the request has no key; send it with a key")
            {
                Code = Required,
            };
        }

        if (IsSpent)
        {
            throw new RequestRefusedException(
                "a request can commit only once, and an earlier statement has used the key; send each commit in its "
                    + "own request"
            )
            {
                Code = Used,
            };
        }

        if (attempt >= end)
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "the write kept conflicting with other writes, and had no effect; retry it"
            );
        }

        _next = attempt + 1;
        return new WriteOptions
        {
            Session = session,
            Sequence = First + attempt,
            AnsweredBelow = First,
        };
    }
}
