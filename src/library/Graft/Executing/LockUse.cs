namespace Graft;

/// <summary>How a command relates to the write lock. The default value describes an ordinary write.</summary>
/// <param name="Bypasses">Whether the command changes nothing that a transaction can read, and so never waits.</param>
/// <param name="Token">The token of the transaction whose commit this command is or begins, or zero.</param>
/// <param name="Upload">Identifies the multi-part command that this command belongs to, or zero.</param>
internal readonly record struct LockUse(bool Bypasses = false, ulong Token = 0, long Upload = 0);
