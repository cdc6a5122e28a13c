namespace Graft;

/// <summary>
/// Declares that a property, a derived type or an enum member was deliberately removed from a type that commands
/// contain. Without the declaration, a node doesn't serve if a stored command has used that member.
/// </summary>
/// <remarks>
/// A removed property is ignored in all commands. A command of a removed kind, or with a removed enum member, can't be
/// applied, so remove those only when snapshots cover the last such command. Keep the declaration in later releases.
/// On the value type of a replicated dictionary, the declaration allows an update to drop the property.
/// </remarks>
/// <param name="name">The JSON name of the property or enum member, or the discriminator of the derived type.</param>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface | AttributeTargets.Enum,
    AllowMultiple = true
)]
public sealed class GraftRemovedAttribute(string name) : Attribute
{
    /// <summary>Gets the JSON name of the removed member.</summary>
    public string Name { get; } = name;

    /// <summary>
    /// Gets or sets the name of the enum member that now has the removed member's number and meaning. Applies to enums
    /// that are serialized as numbers.
    /// </summary>
    public string? RenamedTo { get; set; }
}
