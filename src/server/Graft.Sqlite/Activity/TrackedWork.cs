using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>An entry of the <see cref="ActivityMonitor"/>. Thread-safe.</summary>
/// <remarks>
/// Whichever of <see cref="TryStop"/> and <see cref="End"/> comes first decides the outcome. Work that was reported as
/// stopped therefore never takes effect, even if its statements had already finished.
/// </remarks>
internal sealed class TrackedWork(ActivityMonitor monitor, IStoppableWork work, ulong number, TimeProvider time)
{
    /// <summary>The length at which SQL is truncated for display.</summary>
    internal const int SqlLengthMax = 1000;

    private readonly Lock _gate = new();
    private readonly long _began = time.GetTimestamp();
    private TimeSpan? _blockingAt;
    private TimeSpan _blockingTime;
    private volatile SqlFailure? _reason;
    private bool _hasEnded;

    /// <inheritdoc cref="SqlActivity.Id"/>
    internal string Id => (number & 0xFFFF_FFFF_FFFF).ToString("x12", CultureInfo.InvariantCulture);

    /// <summary>Why the work was stopped; null if it wasn't.</summary>
    internal SqlFailure? Reason => _reason;

    /// <summary>Joins the first statements of a request for display, without decoding the rest.</summary>
    /// <exception cref="SqlFormatException">The request is malformed.</exception>
    internal static string SqlOf(SqlItemReader items)
    {
        var sql = new StringBuilder();
        while (sql.Length <= SqlLengthMax && items.ReadItem())
        {
            ReadOnlySpan<byte> start = items.Sql.Span[..Math.Min(items.Sql.Length, 4 * SqlLengthMax)];
            sql.Append(sql.Length == 0 ? "" : "; ").Append(Encoding.UTF8.GetString(start).Trim().TrimEnd(';'));
        }

        return sql.ToString();
    }

    /// <inheritdoc cref="SqlOf(SqlItemReader)"/>
    internal static string SqlOf(ReadOnlyMemory<byte> body)
    {
        SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        return SqlOf(items);
    }

    /// <summary>Removes the entry. Idempotent.</summary>
    /// <returns>The error that must replace the work's result; null if the work wasn't stopped.</returns>
    internal SqlFailure? End()
    {
        lock (_gate)
        {
            _hasEnded = true;
        }

        monitor.Remove(this);
        return _reason;
    }

    /// <summary>Stops the work. The first reason is kept.</summary>
    /// <returns>False if the work has already ended.</returns>
    internal bool TryStop(SqlFailure reason)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return false;
            }

            if (_reason is null)
            {
                _reason = reason;
                work.Interrupt(reason);
            }

            return true;
        }
    }

    /// <summary>Samples whether the work is blocking, and enforces the time limit.</summary>
    /// <returns>Whether this call has stopped the work.</returns>
    internal bool Sample()
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return false;
            }

            // An interval counts only if others were waiting at both of its ends.
            TimeSpan? now = work.IsBlocking ? time.GetElapsedTime(_began) : null;
            _blockingTime += (now - _blockingAt) ?? TimeSpan.Zero;
            _blockingAt = now;
            if (_reason is { } reason)
            {
                work.Interrupt(reason);
                return false;
            }

            TimeSpan limit = work.TimeLimit;
            return limit > TimeSpan.Zero && _blockingTime >= limit && TryStop(StopReasons.TimeLimit(limit));
        }
    }

    /// <summary>Describes the work; null if it has ended.</summary>
    internal SqlActivity? Describe(bool includesSql)
    {
        lock (_gate)
        {
            return _hasEnded
                ? null
                : new SqlActivity
                {
                    Id = Id,
                    Kind = work.Kind,
                    User = work.User,
                    Age = time.GetElapsedTime(_began),
                    BlockingTime = _blockingTime,
                    BlocksWrites = work.Kind == SqlActivityKind.Write || _blockingAt is not null,
                    Application = includesSql ? Read(() => work.Application) : "",
                    Sql = includesSql ? Read(() => work.Sql) : "",
                    State = _reason is null ? work.State : "stopping",
                };
        }
    }

    private static string Read(Func<string> decode)
    {
        try
        {
            string text = decode();
            return text.Length <= SqlLengthMax
                ? text
                : $"{text[..(SqlLengthMax - (char.IsLowSurrogate(text[SqlLengthMax]) ? 1 : 0))]}…";
        }
        catch (SqlFormatException)
        {
            // The request is about to fail with this error.
            return "";
        }
    }
}
