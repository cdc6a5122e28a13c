namespace Graft;

/// <summary>What came of a request to create a named group. The values are part of the wire format.</summary>
internal enum GroupCreationOutcome : byte
{
    /// <summary>This request has created the group, possibly in an earlier attempt.</summary>
    Created = 1,

    NameTaken = 2,

    /// <summary>See <see cref="NamedGroup.IsHeld"/>.</summary>
    NameHeld = 3,

    LimitReached = 4,
}
