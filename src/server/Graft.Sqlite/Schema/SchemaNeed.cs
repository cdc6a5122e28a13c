namespace Graft.Sqlite;

/// <summary>A function, collation or module that an object of the schema uses.</summary>
/// <param name="Type">The object's type: table, index, view or trigger.</param>
/// <param name="Owner">The object's name.</param>
/// <param name="Kind">One of this type's constants.</param>
/// <param name="Name">The name of the function, collation or module, in lower case.</param>
internal sealed record SchemaNeed(string Type, string Owner, string Kind, string Name)
{
    internal const string Function = "function";
    internal const string Collation = "collation";
    internal const string Module = "module";

    /// <summary>Whether a load is refused if the need isn't met, because the object's data can't be checked.</summary>
    internal bool PreventsLoad => Type == "index" || (Type == "table" && Kind == Module);

    /// <summary>The warning for a need that isn't met.</summary>
    internal string Warning => $"the {Type} {Owner} needs the missing {Kind} {Name}";

    internal bool IsMetBy(ExtensionSet extensions) => Kind != Collation && extensions.Provides(Name);
}
