namespace Graft.Network;

/// <summary>A handshake refusal: a code, the two conflicting values, and a human-readable message.</summary>
/// <param name="Code">The reason for the refusal.</param>
/// <param name="Said">The dialing side's value, whose meaning depends on the <see cref="RefusalCode"/>.</param>
/// <param name="Held">The accepting side's conflicting value.</param>
/// <param name="Text">A one-sentence message, truncated to <see cref="TextBytesMax"/> bytes.</param>
public sealed record HelloRefusal(RefusalCode Code, ulong Said, ulong Held, string Text)
{
    /// <summary>The maximum length of the message, in UTF-8 bytes.</summary>
    public const int TextBytesMax = 512;

    /// <summary>
    /// The member with the sender's node ID has just responded from another process, so the sender runs on a copy of
    /// that member's data directory. Values: the incarnations.
    /// </summary>
    internal const RefusalCode CopiedDirectory = (RefusalCode)13;

    /// <summary>Another process may still have the sender's node ID; retry later. Both values are zero.</summary>
    internal const RefusalCode NodeIdInUse = (RefusalCode)14;

    /// <summary>The selected group doesn't exist. Both values are zero.</summary>
    internal const RefusalCode NoSuchGroup = (RefusalCode)15;

    /// <summary>One side of a peer connection predates <see cref="OldestRelease"/>. Both values are zero.</summary>
    internal const RefusalCode OlderRelease = (RefusalCode)16;

    /// <summary>Whether the refusal is transient, so the same handshake may succeed later.</summary>
    public bool IsPassing => Code is RefusalCode.Busy or RefusalCode.Draining or RefusalCode.NotReady or NodeIdInUse;

    /// <summary>Whether the refusal is expected while a node starts or stops.</summary>
    internal bool IsRoutine => Code is RefusalCode.Draining or RefusalCode.NotReady or NodeIdInUse;

    public override string ToString() =>
        Code is CopiedDirectory or NodeIdInUse or NoSuchGroup or OlderRelease ? Text : $"{Code}: {Text}";
}
