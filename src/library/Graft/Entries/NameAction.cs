namespace Graft;

/// <summary>The kind of a <see cref="NameCommand"/>. The values are part of the log format.</summary>
internal enum NameAction : byte
{
    /// <summary>Creates a group with <see cref="NameAllocation.Legacy"/>. Releases after 0.6.0 only read it.</summary>
    Create = 1,

    /// <summary>Deletes a group and frees its name, unless an earlier deletion holds the name.</summary>
    Delete = 2,

    DeleteAndHold = 3,

    /// <summary>Frees a held name.</summary>
    Release = 4,

    /// <summary>Creates a group with the command's <see cref="NameAllocation"/>.</summary>
    Allocate = 5,
}
