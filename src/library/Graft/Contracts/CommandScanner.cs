using System.Text;
using System.Text.Json;

namespace Graft;

/// <summary>
/// Reads one command with a <see cref="CommandContract"/> instead of the types. Finds whether the release can read the
/// command, and what the command uses.
/// </summary>
/// <remarks>
/// Only facts that hold for the contract itself are added to the usage. The usage is replicated state, so a change to
/// what is added must be activated through the log. A command that uses nothing new normally allocates nothing.
/// </remarks>
internal ref struct CommandScanner
{
    private readonly ReadOnlySpan<byte> _json;
    private readonly Span<byte> _stripped;
    private readonly CommandUsage? _usage;
    private Utf8JsonReader _reader;
    private string? _unreadable;

    // The property that the current value belongs to, for messages.
    private (JsonShape Owner, ShapeMember Member)? _property;

    /// <param name="command">The command.</param>
    /// <param name="usage">The usage to add to, which must be bound to the contract.</param>
    /// <param name="stripped">A copy of the command, from which the properties to ignore are erased.</param>
    internal CommandScanner(ReadOnlySpan<byte> command, CommandUsage? usage = null, Span<byte> stripped = default)
    {
        _json = command;
        _stripped = stripped;
        _usage = usage;
        _reader = new Utf8JsonReader(command, CommandContract.ReaderOptions);
    }

    /// <summary>Why the command is unreadable, if it uses a kind or an enum member that was removed.</summary>
    internal string? RemovedUse { readonly get; private set; }

    /// <summary>Whether the command lacks a property with <see cref="ShapeMember.HasUnknownDefault"/>.</summary>
    internal bool OmitsUnknownDefault { readonly get; private set; }

    private readonly string Place =>
        _property is { } at ? at.Owner.Describe("property", at.Member.Name) : "the command";

    /// <inheritdoc cref="CommandContract.FindUnreadable"/>
    internal string? Scan(CommandContract contract)
    {
        try
        {
            if (_reader.Read())
            {
                ScanValue(contract.Root, _usage?.Root);
            }
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            // Invalid JSON or UTF-8 is the same to all releases, and is left to the deserializer.
        }

        return _unreadable;
    }

    private void ScanValue(ShapeMember member, UsedMember? used)
    {
        JsonTokenType token = _reader.TokenType;
        if (member.Shape is not { } shape)
        {
            SkipValue();
            return;
        }

        if (token == JsonTokenType.Null)
        {
            // The serializer reads null into any reference, but a node doesn't accept it for a required one.
            if (member is { Nulls: NullHandling.Unreadable } or { Nulls: NullHandling.Unexpected, IsRequired: true })
            {
                _unreadable ??= $"doesn't allow null in {Place}";
            }
            else if (member.Nulls == NullHandling.Allowed && used is { HasNull: false })
            {
                used.HasNull = _usage!.Change();
            }

            return;
        }

        UsedShape? node = used is null ? null : used.Value ??= _usage!.CreateNode(shape);
        JsonTypes types = (shape.Kind, token) switch
        {
            (ShapeKind.Scalar, _) => EquivalentTypes.Of(token, _reader.ValueSpan, shape),
            (ShapeKind.Object, JsonTokenType.StartObject) => ScanObject(shape, node),
            (ShapeKind.Array, JsonTokenType.StartArray) => ScanItems(shape, node),
            (ShapeKind.Dictionary, JsonTokenType.StartObject) => ScanItems(shape, node),
            (ShapeKind.Array, JsonTokenType.StartObject) when shape.Has(ShapeOptions.PreservesReferences) =>
                ScanWrappedArray(shape, node),
            (ShapeKind.Enum, JsonTokenType.Number) => ScanEnumNumber(shape, node),
            (ShapeKind.Enum, JsonTokenType.String or JsonTokenType.PropertyName) => ScanEnumText(shape, node),
            (ShapeKind.Union, _) => ScanUnion(shape, node),
            _ => JsonTypes.None,
        };
        if (types == JsonTypes.None)
        {
            _unreadable ??= shape.Type == JsonTypes.None ? null : $"can't read the value in {Place} as {shape.Name}";
            SkipValue();
        }
        else if (node is not null && (node.Types & types) != node.Types)
        {
            node.Types &= types;
            _usage!.Change();
        }
    }

    // At a dictionary's key, the reader would also skip the value.
    private void SkipValue()
    {
        if (_reader.TokenType != JsonTokenType.PropertyName)
        {
            _reader.Skip();
        }
    }

    private JsonTypes ScanItems(JsonShape shape, UsedShape? node)
    {
        int count = 0;
        while (_reader.Read() && _reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
        {
            if (_reader.TokenType != JsonTokenType.PropertyName)
            {
                ScanValue(shape.Element, node?.Element);
                count++;
            }
            else if (shape.Has(ShapeOptions.PreservesReferences) && _reader.ValueSpan.StartsWith("$"u8))
            {
                _reader.Skip();
            }
            else
            {
                ScanValue(shape.Key, node?.Key);
            }
        }

        // Collections differ only in their order and in whether they keep duplicates.
        return count > 1 && shape.Type != JsonTypes.None ? shape.Type
            : shape.Kind == ShapeKind.Array ? EquivalentTypes.Arrays
            : EquivalentTypes.Dictionaries;
    }

    private JsonTypes ScanWrappedArray(JsonShape shape, UsedShape? node)
    {
        JsonTypes types = EquivalentTypes.Arrays;
        while (_reader.Read() && _reader.TokenType == JsonTokenType.PropertyName)
        {
            if (_reader.Read() && _reader.TokenType == JsonTokenType.StartArray)
            {
                types = ScanItems(shape, node);
            }
            else
            {
                _reader.Skip();
            }
        }

        return types;
    }

    private JsonTypes ScanUnion(JsonShape shape, UsedShape? node)
    {
        if (shape.FindVariant(JsonShape.CaseOf(_reader.TokenType)) is not { } variant)
        {
            return JsonTypes.None;
        }

        ScanValue(variant, UseVariant(node, variant));
        return JsonTypes.Union;
    }

    private JsonTypes ScanEnumNumber(JsonShape shape, UsedShape? node)
    {
        if (shape.Has(ShapeOptions.RejectsNumbers) || !EquivalentTypes.TryParseInteger(_reader.ValueSpan, out Int128 n))
        {
            return JsonTypes.None;
        }

        long number = long.CreateTruncating(n);
        bool isFlags = shape.Has(ShapeOptions.IsFlags);
        (long undefinedBits, bool isDefined) = (number, false);
        foreach (EnumValue value in shape.Numbers)
        {
            if (isFlags ? (number & value.Number) == value.Number : number == value.Number)
            {
                (undefinedBits, isDefined) = (undefinedBits & ~value.Number, true);
                if (node is not null && !node.Numbers.Contains(value) && _usage!.Change())
                {
                    node.Numbers.Add(value);
                }
            }
        }

        // An enum can hold any number, but this one may have belonged to a removed member.
        if (shape.Removed.Count > 0 && (isFlags ? undefinedBits != 0 : !isDefined))
        {
            RemovedUse ??= $"has no member of {shape.Name} with the number {n}";
            _unreadable ??= RemovedUse;
        }

        return EquivalentTypes.OfInteger(n) | JsonTypes.Enum;
    }

    private JsonTypes ScanEnumText(JsonShape shape, UsedShape? node)
    {
        if (shape.FindVariant(_reader) is { } exact)
        {
            UseVariant(node, exact);
        }
        else if (shape.Variants.Count > 0 && EquivalentTypes.TryParseInteger(_reader.ValueSpan, out _))
        {
            return ScanEnumNumber(shape, node);
        }
        else
        {
            foreach (string name in _reader.GetString()!.Split(',', StringSplitOptions.TrimEntries))
            {
                if (shape.FindVariant(name) is { } variant)
                {
                    UseVariant(node, variant);
                }
                else
                {
                    _unreadable ??= $"doesn't know {shape.Describe("enum value", name)}";
                }
            }
        }

        return JsonTypes.Enum | JsonTypes.String;
    }

    private readonly UsedMember? UseVariant(UsedShape? node, ShapeMember variant)
    {
        if (node is null)
        {
            return null;
        }

        foreach (UsedMember used in node.Variants)
        {
            if (used.Name == variant.Name)
            {
                return used;
            }
        }

        _usage!.Change();
        node.Discriminator = node.Shape!.Discriminator;
        node.Variants.Add(new UsedMember(variant.Name));
        return node.Variants[^1];
    }

    private JsonTypes ScanObject(JsonShape declared, UsedShape? node)
    {
        if (declared.Variants.Count == 0 && !declared.Has(ShapeOptions.IsAbstract))
        {
            ScanProperties(declared, declared, node);
        }
        else if (declared.SelectVariant(_reader, out string? unknown) is { } variant)
        {
            UsedMember? used = UseVariant(node, variant);
            if (variant.Shape is { Kind: ShapeKind.Object } derived)
            {
                ScanProperties(declared, derived, used is null ? null : used.Value ??= _usage!.CreateNode(derived));
            }
            else
            {
                _reader.Skip();
            }
        }
        else if (
            unknown is null ? declared.Has(ShapeOptions.IsAbstract) : !declared.Has(ShapeOptions.AcceptsUnknownVariants)
        )
        {
            _unreadable ??= unknown is null
                ? $"requires a kind in {Place}, because {declared.Name} is abstract"
                : $"doesn't know {declared.Describe("kind", unknown)}";
            if (unknown is not null && declared.IsRemoved(unknown))
            {
                RemovedUse ??= $"has removed {declared.Describe("kind", unknown)}";
            }

            _reader.Skip();
        }
        else
        {
            ScanProperties(declared, declared, node);
        }

        return JsonTypes.Object;
    }

    private void ScanProperties(JsonShape declared, JsonShape shape, UsedShape? node)
    {
        Span<bool> isPresent = shape.Properties.Count <= 32 ? stackalloc bool[32] : new bool[shape.Properties.Count];
        List<UsedMember>? unknown = null;
        (JsonShape Owner, ShapeMember Member)? outer = _property;
        int position = -1;
        while (_reader.Read() && _reader.TokenType == JsonTokenType.PropertyName)
        {
            if (declared.Variants.Count > 0 && _reader.ValueTextEquals(declared.Discriminator))
            {
                _reader.Skip();
            }
            else if ((position = shape.FindProperty(_reader, position + 1)) >= 0)
            {
                isPresent[position] = true;
                ScanProperty(shape, position, node);
            }
            else if (ScanUnknown(shape, node) is { } used)
            {
                (unknown ??= []).Add(used);
            }
        }

        // With ReferenceHandler.Preserve, a repeated object has no other property.
        _property = outer;
        if (position >= 0 && shape.Properties[position].Name == "$ref")
        {
            return;
        }

        for (int i = 0; i < shape.Properties.Count; i++)
        {
            if (!isPresent[i] && shape.Properties[i].IsRequired)
            {
                _unreadable ??= $"requires {shape.Describe("property", shape.Properties[i].Name)}";
                return;
            }

            // Recording this omission would halt even the release that accepted the command. A node of 0.6.0, or
            // manually built metadata, may write such a command.
            if (!isPresent[i] && shape.Properties[i].HasUnknownDefault)
            {
                (OmitsUnknownDefault, isPresent[i]) = (true, true);
                if (node is not null)
                {
                    UseProperty(node, shape.Properties[i], i);
                }
            }
        }

        if (node is null)
        {
            return;
        }

        node.HasInstances = node.HasInstances || _usage!.Change();
        foreach (UsedMember used in node.Properties)
        {
            if (!used.IsOmitted && !(used.Position >= 0 ? isPresent[used.Position] : unknown?.Contains(used) == true))
            {
                used.IsOmitted = _usage!.Change();
            }
        }
    }

    private void ScanProperty(JsonShape shape, int position, UsedShape? node)
    {
        ShapeMember property = shape.Properties[position];
        UsedMember? used = node is null ? null : UseProperty(node, property, position);
        int start = (int)_reader.TokenStartIndex;
        _reader.Read();
        bool isRemoved = property.IsIgnored && shape.IsRemoved(property.Name);
        if (used is { IsSet: false } && (isRemoved || !property.IsIgnored) && !IsUnset())
        {
            used.IsSet = _usage!.Change();
        }

        _property = (shape, property);
        ScanValue(property, used);
        if (isRemoved)
        {
            Erase(start);
        }
    }

    private readonly UsedMember UseProperty(UsedShape node, ShapeMember property, int position)
    {
        if (position < node.Properties.Count && node.Properties[position].Position == position)
        {
            return node.Properties[position];
        }

        foreach (UsedMember used in node.Properties)
        {
            if (used.Position == position)
            {
                return used;
            }
        }

        _usage!.Change();
        return node.AddProperty(property.Name);
    }

    // Returns the property's usage if the property is unset, because a release that has the property reads its value.
    private UsedMember? ScanUnknown(JsonShape shape, UsedShape? node)
    {
        (int start, string name) = ((int)_reader.TokenStartIndex, _reader.GetString()!);
        _reader.Read();
        bool isUnset = IsUnset();
        if (name == "$type" && (_reader.CurrentDepth == 1 || !shape.Has(ShapeOptions.AcceptsUnknownProperties)))
        {
            _unreadable ??= $"doesn't know {shape.Describe("kind", Encoding.UTF8.GetString(_reader.ValueSpan))}";
        }

        _reader.Skip();
        if (!shape.Has(ShapeOptions.AcceptsUnknownProperties))
        {
            _unreadable ??= isUnset ? null : $"doesn't know {shape.Describe("property", name)}";
            if (isUnset)
            {
                Erase(start);
            }
        }
        else if (!isUnset && node is { HasExtensionData: false })
        {
            node.HasExtensionData = _usage!.Change();
        }

        if (!isUnset || node is null)
        {
            return null;
        }

        UsedMember? used = node.Properties.Find(each => each.Name == name);
        return used is null && _usage!.Change() ? node.AddProperty(name) : used;
    }

    private readonly bool IsUnset() => _json[..(int)_reader.TokenStartIndex].EndsWith(CommandContract.UnsetMark);

    // Overwrites the property that was just read, and one adjacent comma, with spaces.
    private readonly void Erase(int start)
    {
        if (_stripped.IsEmpty)
        {
            return;
        }

        ReadOnlySpan<byte> whitespace = " \t\r\n"u8;
        int end = (int)_reader.BytesConsumed;
        int before = _stripped[..start].LastIndexOfAnyExcept(whitespace);
        int after = end + _stripped[end..].IndexOfAnyExcept(whitespace);
        if (_stripped[before] == ',')
        {
            start = before;
        }
        else if (_stripped[after] == ',')
        {
            end = after + 1;
        }

        _stripped[start..end].Fill((byte)' ');
    }
}
