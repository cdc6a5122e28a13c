namespace Graft.Server;

/// <summary>The values that a <see cref="QueryOption"/> accepts.</summary>
internal enum OptionKind
{
    /// <summary>On without a value, or with <c>true</c> or <c>1</c>. Off with <c>false</c> or <c>0</c>.</summary>
    Flag,

    /// <summary>A non-negative <see cref="GoDuration"/>.</summary>
    Duration,

    /// <summary>A non-negative integer.</summary>
    Count,

    /// <summary>A non-negative integer, or <c>now</c>.</summary>
    Position,

    /// <summary>A <see cref="DatabaseIndex"/>.</summary>
    Index,

    /// <summary>One of <see cref="QueryOption.Choices"/>, in any letter case.</summary>
    Choice,

    /// <summary>Any text. The handler validates it.</summary>
    Text,

    /// <summary>Like <see cref="Text"/>, but the option may be repeated with different values.</summary>
    List,
}
