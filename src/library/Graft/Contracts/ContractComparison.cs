using System.Text.Json;

namespace Graft;

/// <summary>
/// Decides whether a release gives commands the meaning that they had. The leader applies this check to proposed
/// commands, each node to the stored ones, and the testing package to everything that another release can write.
/// </summary>
/// <remarks>A fact that either side lacks restricts nothing.</remarks>
internal static class ContractComparison
{
    /// <summary>Describes the edits between two releases that would be refused, or would block the rollout.</summary>
    internal static IReadOnlyList<string> Compare(CommandContract earlier, CommandContract later) =>
        [
            .. FindConflicts(CommandUsage.Everything(earlier, omitsOptional: true), later)
                .Select(static conflict => $"The later release {conflict.Problem}. {conflict.Remedy}")
                .Concat(
                    FindConflicts(CommandUsage.Everything(later, omitsOptional: false), earlier)
                        .Where(static conflict => conflict.RolloutRemedy is not null)
                        .Select(static conflict => $"The earlier release {conflict.Problem}. {conflict.RolloutRemedy}")
                )
                .Distinct(StringComparer.Ordinal),
        ];

    /// <summary>Returns the ways in which a release would change the meaning of commands.</summary>
    internal static IEnumerable<Conflict> FindConflicts(CommandUsage usage, CommandContract release)
    {
        foreach ((UsedMember used, ShapeMember declared, string place) in usage.Match(release))
        {
            if (used.HasNull && declared.Nulls is NullHandling.Unexpected or NullHandling.Unreadable)
            {
                yield return new($"doesn't allow null in {place}", "Keep the type nullable.");
            }

            if (used.Value is not { } node || declared.Shape is not { } shape)
            {
                continue;
            }

            IEnumerable<Conflict> conflicts =
                (node.Types & shape.Type) == 0 ? [ChangedType(place, shape)]
                : shape.Kind == ShapeKind.Enum ? CompareEnum(node, shape)
                : shape.Kind == ShapeKind.Union ? CompareKinds(node, shape)
                : shape.Kind == ShapeKind.Object ? CompareKinds(node, shape).Concat(CompareProperties(node, shape))
                : [];
            foreach (Conflict conflict in conflicts)
            {
                yield return conflict;
            }
        }
    }

    private static Conflict ChangedType(string place, JsonShape shape) =>
        new(
            $"reads {place} as {shape.Name}, which doesn't preserve its values",
            "Keep the previous type, or add a property with another name for the new type."
        );

    private static Conflict Missing(JsonShape shape, string noun, string name, string keepName) =>
        new(
            $"doesn't know {shape.Describe(noun, name)}",
            $"If it was renamed, keep its JSON name with {keepName}. If it was removed on purpose, add "
                + $"[GraftRemoved(\"{name}\")] to {shape.Name}."
        );

    private static IEnumerable<Conflict> CompareKinds(UsedShape node, JsonShape shape)
    {
        foreach (UsedMember kind in node.Variants)
        {
            if (shape.FindVariant(kind.Name) is null)
            {
                if (!shape.IsRemoved(kind.Name))
                {
                    yield return Missing(shape, "kind", kind.Name, "[JsonDerivedType]");
                }
            }
            else if (shape.Discriminator != node.Discriminator)
            {
                yield return new(
                    $"expects the kind of {shape.Name} in '{shape.Discriminator}' instead of '{node.Discriminator}'",
                    "Keep the previous TypeDiscriminatorPropertyName."
                );
            }
        }
    }

    private static IEnumerable<Conflict> CompareProperties(UsedShape node, JsonShape shape)
    {
        if (!node.HasInstances)
        {
            yield break;
        }

        if (shape.Has(ShapeOptions.IsAbstract))
        {
            yield return new(
                $"can't read a {shape.Name} without a kind, because the type is abstract",
                "Keep the type concrete, and derive the new kinds from it."
            );
            yield break;
        }

        if (node.HasExtensionData && !shape.Has(ShapeOptions.AcceptsUnknownProperties))
        {
            yield return new($"doesn't read the extension data of {shape.Name}", "Keep [JsonExtensionData].");
        }

        foreach (UsedMember used in node.Properties)
        {
            bool isRead = shape.FindProperty(used.Name) is >= 0 and int at && !shape.Properties[at].IsIgnored;
            if (used.IsSet && !isRead && !shape.IsRemoved(used.Name))
            {
                yield return Missing(shape, "property", used.Name, "[JsonPropertyName]");
            }
        }

        for (int i = 0; i < shape.Properties.Count; i++)
        {
            (ShapeMember property, UsedMember? used) = (shape.Properties[i], node.FindProperty(shape, i));
            if (used is { IsOmitted: false })
            {
                continue;
            }

            string place = shape.Describe("property", property.Name);
            if (property.IsRequired)
            {
                yield return new($"requires {place}", "Give the property a constant default.")
                {
                    RolloutRemedy = "Give the property a default in one release, and remove it in the next.",
                };
            }
            else if (property.HasUnknownDefault)
            {
                const string Remedy = "Declare the property as a constructor parameter with a constant default";
                yield return new(
                    $"has no known default for {place}, because the constructor validates its arguments, or the "
                        + "initializer uses them",
                    $"{Remedy}."
                )
                {
                    RolloutRemedy = $"{Remedy} in one release, and remove it in the next.",
                };
            }
            else if (used?.Default is { } recorded && property.Default is { } value && !IsSame(recorded, property))
            {
                yield return new(
                    $"gives {place} the default {value} instead of {recorded}",
                    "Keep the previous default, and set the new value where you create the command."
                );
            }
        }
    }

    private static IEnumerable<Conflict> CompareEnum(UsedShape node, JsonShape shape)
    {
        const string KeepName = "[JsonStringEnumMemberName]";
        foreach (UsedMember text in node.Variants)
        {
            if (shape.Variants.Count == 0)
            {
                const string Remedy = "Don't switch an existing property between enum numbers and names.";
                yield return new($"reads {shape.Name} only as a number", Remedy) { RolloutRemedy = Remedy };
            }
            else if (shape.FindVariant(text.Name) is null && !shape.IsRemoved(text.Name))
            {
                yield return Missing(shape, "enum value", text.Name, KeepName);
            }
        }

        if (node.Numbers.Count > 0 && shape.Has(ShapeOptions.RejectsNumbers))
        {
            yield return new($"reads {shape.Name} only as a name", "Let its converter allow integer values.");
        }

        foreach ((long number, string name) in node.Numbers)
        {
            // Several names may share a number, and any one that was recorded confirms the meaning.
            if (shape.Numbers.Exists(value => value.Number == number && node.Numbers.Contains(value)))
            {
                continue;
            }

            EnumValue moved = shape.Numbers.Find(value => value.Name == name && value.Number != number);
            EnumValue other = shape.Numbers.Find(value => value.Number == number);
            if (moved.Name is not null)
            {
                yield return new(
                    $"gives {shape.Describe("enum value", name)} the number {moved.Number} instead of {number}",
                    "Keep the numbers of existing members, and add new members at the end."
                );
            }
            else if (other.Name is null)
            {
                if (!shape.IsRemoved(name))
                {
                    yield return Missing(shape, "enum value", name, KeepName);
                }
            }
            else
            {
                yield return new(
                    $"reads {shape.Describe("enum value", name)} as '{other.Name}'",
                    $"Give '{other.Name}' an unused number. If the member was only renamed, add "
                        + $"[GraftRemoved(\"{name}\", RenamedTo = \"{other.Name}\")] to {shape.Name}."
                );
            }
        }
    }

    private static bool IsSame(string recorded, ShapeMember property)
    {
        using JsonDocument left = JsonDocument.Parse(recorded);
        using JsonDocument right = JsonDocument.Parse(property.Default!);
        return IsSame(left.RootElement, right.RootElement, property.Shape);
    }

    // A default that is an object doesn't change when its type gains or loses a property.
    private static bool IsSame(JsonElement left, JsonElement right, JsonShape? shape) =>
        (shape?.Kind, left.ValueKind, right.ValueKind) switch
        {
            (ShapeKind.Object, JsonValueKind.Object, JsonValueKind.Object) => left.EnumerateObject()
                .All(each =>
                    !right.TryGetProperty(each.Name, out JsonElement value)
                    || IsSame(each.Value, value, shape!.Properties.Find(member => member.Name == each.Name)?.Shape)
                ),
            (ShapeKind.Array, JsonValueKind.Array, JsonValueKind.Array) => left.GetArrayLength()
                == right.GetArrayLength()
                && left.EnumerateArray()
                    .Zip(right.EnumerateArray())
                    .All(pair => IsSame(pair.First, pair.Second, shape!.Element.Shape)),
            _ => JsonElement.DeepEquals(left, right),
        };
}

/// <summary>A way in which a release would change the meaning of commands.</summary>
/// <param name="Problem">A phrase whose subject is the release. Names the type and the member.</param>
/// <param name="Remedy">The sentences that explain how to fix the release.</param>
internal sealed record Conflict(string Problem, string Remedy)
{
    /// <summary>
    /// How to fix a later release whose commands have this conflict with an earlier one. Null if the later release can
    /// simply wait with such commands until the rollout is complete.
    /// </summary>
    internal string? RolloutRemedy { get; init; }
}
