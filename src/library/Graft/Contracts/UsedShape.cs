namespace Graft;

/// <summary>What commands have used of one <see cref="JsonShape"/>. A node of a <see cref="CommandUsage"/>.</summary>
/// <param name="shape">The shape in the contract that commands are currently scanned with, if it has one.</param>
internal sealed class UsedShape(JsonShape? shape)
{
    internal JsonShape? Shape => shape;

    /// <summary>The types that give all the values so far the same meaning.</summary>
    internal JsonTypes Types { get; set; } = EquivalentTypes.All;

    /// <summary>Whether an object had exactly this type, rather than one of the <see cref="Variants"/>.</summary>
    internal bool HasInstances { get; set; }

    /// <summary>Whether an object had properties that were read as extension data.</summary>
    internal bool HasExtensionData { get; set; }

    internal string Discriminator { get; set; } = "";

    internal UsedMember Key { get; set; } = new("");

    internal UsedMember Element { get; set; } = new("");

    /// <summary>The properties that occurred or have a recorded default. All instances omitted any others.</summary>
    internal List<UsedMember> Properties { get; } = [];

    /// <summary>The derived types, union cases and enum strings that occurred.</summary>
    internal List<UsedMember> Variants { get; } = [];

    /// <summary>The enum members that occurred as numbers.</summary>
    internal List<EnumValue> Numbers { get; } = [];

    internal IEnumerable<UsedMember> Members => [Key, Element, .. Properties, .. Variants];

    /// <summary>Adds a property that no instance has contained so far.</summary>
    internal UsedMember AddProperty(string name)
    {
        var used = new UsedMember(name) { IsOmitted = HasInstances, Position = shape?.FindProperty(name) ?? -1 };
        Properties.Add(used);
        return used;
    }

    /// <summary>Returns the property that another release reads as the one at a position of its shape.</summary>
    internal UsedMember? FindProperty(JsonShape other, int position) =>
        Properties.Find(used => other.FindProperty(used.Name) == position);
}

/// <summary>What commands have used of one <see cref="ShapeMember"/>.</summary>
internal sealed class UsedMember(string name)
{
    internal string Name => name;

    /// <summary>The property's position in <see cref="UsedShape.Shape"/>, or -1.</summary>
    internal int Position { get; init; } = -1;

    /// <summary>Whether the property had a value other than its writer's default.</summary>
    internal bool IsSet { get; set; }

    /// <summary>Whether an instance lacked the property.</summary>
    internal bool IsOmitted { get; set; }

    internal bool HasNull { get; set; }

    /// <summary>The default that a release has given to the instances that lacked the property.</summary>
    internal string? Default { get; set; }

    internal UsedShape? Value { get; set; }
}
