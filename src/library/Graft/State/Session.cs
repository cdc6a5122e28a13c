using Graft.Network;

namespace Graft;

/// <summary>The replicated state of one client session.</summary>
/// <param name="id">
/// An ID from <see cref="WriteOrigin.SessionOf"/>, the index of the entry that opened a session without an owner, or
/// the caller's own ID for a <see cref="SingleWrite"/>.
/// </param>
/// <param name="lifetime">The idle timeout, in units of 100 ns.</param>
internal sealed class Session(ulong id, long lifetime)
{
    internal ulong Id { get; } = id;

    /// <summary>Whether the session holds a <see cref="SingleWrite"/>, which specifies its own expiry time.</summary>
    internal bool IsSingle => SingleWrite.Is(Id);

    internal long Lifetime { get; } = lifetime;

    /// <summary>
    /// The session clock when one of the session's entries was last applied. For a <see cref="SingleWrite"/>, the
    /// expiry time.
    /// </summary>
    internal long LastUsed { get; set; }

    /// <summary>The session expires once the session clock passes this value.</summary>
    internal long Expires => LastUsed > long.MaxValue - Lifetime ? long.MaxValue : LastUsed + Lifetime;

    /// <summary>Sequence numbers below this are complete, and their responses have been discarded.</summary>
    internal ulong Floor { get; set; }

    /// <summary>
    /// The cached responses for sequence numbers at or above the floor. Fenced numbers are included, without a
    /// response.
    /// </summary>
    internal SessionAnswers Answers { get; } = new();

    internal long AnswerBytes { get; set; }
}
