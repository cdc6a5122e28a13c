namespace Graft;

/// <summary>A sequence number in a session. The default value means no number.</summary>
internal readonly record struct SessionNumber(ulong Session, ulong Sequence);
