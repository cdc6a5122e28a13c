using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A single-use session, which is opened implicitly by the one write that uses it. Such a write costs one log entry,
/// where a regular session would cost three.
/// </summary>
/// <remarks>
/// <para>
/// The caller picks the session ID mostly at random. The write's sequence number is an expiry time: the session
/// clock value until which the group remembers the write. Each attempt therefore shows whether the group can still know
/// about an earlier attempt. An attempt after the expiry time is rejected, so the write is never executed twice.
/// </para>
/// <para>
/// This guarantee holds only if the group never forgets the session early, so a single-use session is never closed,
/// kept alive or evicted. When the limit on such sessions is reached, the next write is rejected and the caller opens a
/// regular session.
/// </para>
/// </remarks>
internal static class SingleWrite
{
    /// <summary>The maximum time by which the expiry may be ahead of the session clock.</summary>
    public static readonly TimeSpan LifetimeMax = TimeSpan.FromHours(1);

    // The bit that marks a single-use session. A regular session's ID never has this bit.
    private const ulong Mark = 1UL << 63;

    /// <summary>Returns whether a session id denotes a single-use session.</summary>
    public static bool Is(ulong session) => session >= Mark;

    /// <summary>Creates write options with the session id and sequence number of a single-use session.</summary>
    /// <param name="drawn">A random number generated for this write only.</param>
    /// <param name="until">
    /// The session clock value until which the group remembers the write (see <see cref="GroupInfo.SessionClock"/>).
    /// </param>
    public static WriteOptions Name(ulong drawn, long until)
    {
        Invariant.Check(until > 0, until, drawn);
        return new WriteOptions { Session = drawn | Mark, Sequence = (ulong)until };
    }
}
