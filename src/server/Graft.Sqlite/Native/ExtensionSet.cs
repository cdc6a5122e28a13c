namespace Graft.Sqlite;

/// <summary>The extensions that a database has enabled, matched with those that this node has. Immutable.</summary>
internal sealed class ExtensionSet
{
    /// <summary>The collation that any query may use.</summary>
    internal const string DefaultCollation = "binary";

    // SQLITE_UTF8, the only encoding of the built-in NOCASE and RTRIM (openDatabase in main.c).
    private const int Utf8 = 1;

    private readonly IReadOnlyList<LoadedExtension> _available;
    private readonly Dictionary<string, LoadedExtension> _providers = new(StringComparer.Ordinal);

    // The names that are excluded because several extensions define them, with the labels of those extensions.
    private readonly Dictionary<string, string[]> _shared = new(StringComparer.Ordinal);

    internal ExtensionSet(IReadOnlyList<LoadedExtension> available, ExtensionList enabled)
        : this(available, enabled, precedence: null) { }

    // With a precedence, which lists all enabled extensions, the last one that defines a name provides it, unless the
    // database excludes that name.
    private ExtensionSet(IReadOnlyList<LoadedExtension> available, ExtensionList enabled, string[]? precedence)
    {
        (_available, Enabled) = (available, enabled);
        Available = available.Count == 0 ? null : string.Join(',', available.Select(static each => each.Label));
        Missing = enabled.MissingFrom(Available);
        Problem =
            Missing.Count > 0
                ? $"The database uses an extension that this node lacks: {string.Join(", ", Missing)}. Restart the "
                    + $"node with {ExtensionList.FlagsOf(Missing)}."
                : null;

        MissingCollations = enabled.Shared.CollationsOf(Missing);
        Active = [.. (precedence ?? enabled.Labels).SelectMany(label => available.Where(each => each.Label == label))];
        foreach ((string name, string[] labels) in enabled.Shared.Excluded)
        {
            _shared[name] = labels;
        }

        var definitions =
            from extension in Active
            from name in extension.Names.Concat(enabled.DeclaredFor(extension.Label).Where(extension.Unmarked.Contains))
            select (Name: name, Extension: extension);
        foreach (
            IGrouping<string, LoadedExtension> definers in definitions.GroupBy(
                static each => each.Name,
                static each => each.Extension,
                StringComparer.Ordinal
            )
        )
        {
            if (precedence is null && definers.Skip(1).Any())
            {
                _shared.TryAdd(definers.Key, [.. definers.Select(static each => each.Label)]);
            }
            else if (!_shared.ContainsKey(definers.Key))
            {
                _providers[definers.Key] = definers.Last();
            }
        }
    }

    internal static ExtensionSet None { get; } = new([], ExtensionList.None);

    internal ExtensionList Enabled { get; }

    /// <summary>All extensions of this node, whether enabled or not.</summary>
    internal IReadOnlyList<LoadedExtension> Loaded => _available;

    /// <summary>All extensions of this node, separated by commas; null if there are none.</summary>
    internal string? Available { get; }

    /// <summary>The extensions that connections load.</summary>
    internal IReadOnlyList<LoadedExtension> Active { get; }

    /// <summary>The enabled extensions that this node lacks.</summary>
    internal IReadOnlyList<string> Missing { get; }

    /// <summary>The message for a node that lacks an enabled extension; null if it has all.</summary>
    internal string? Problem { get; }

    /// <summary>The built-in collations that a missing extension replaces on other nodes.</summary>
    internal IReadOnlyList<string> MissingCollations { get; }

    /// <summary>Whether a missing extension replaces a built-in collation; null if that is unknown.</summary>
    internal bool? LacksCollation => Enabled.Shared.HasCollationOf(Missing);

    /// <summary>Returns the names to store with the setting. Requires all enabled extensions.</summary>
    internal SharedNames FindSharedNames()
    {
        // Only a whole extension replaces a collation, and the last one that is loaded prevails.
        IEnumerable<(string, string[])> collations = Active
            .Where(static each => each.IsWhole)
            .Reverse()
            .SelectMany(static each => each.Collations, static (each, name) => (name, new[] { each.Label }))
            .DistinctBy(static each => each.name, StringComparer.Ordinal);
        return new(_shared.Select(static each => (each.Key, each.Value)).Concat(collations));
    }

    /// <summary>Returns the set for another value of the setting; this object if the value is the same.</summary>
    internal ExtensionSet With(ExtensionList enabled) =>
        $"{enabled} {enabled.Shared}" == $"{Enabled} {Enabled.Shared}" ? this : new(_available, enabled);

    /// <summary>Like <see cref="With"/>, but computes unknown shared names if this node has all extensions.</summary>
    internal ExtensionSet WithStored(ExtensionList enabled) =>
        With(
            enabled.ReplacesCollation is null && new ExtensionSet(_available, enabled) is { Missing: [] } complete
                ? enabled.WithShared($"{complete.FindSharedNames()}")
                : enabled
        );

    /// <summary>Enables one version of each available extension, for work on a local file.</summary>
    /// <param name="setting">
    /// A database's setting, which selects versions and declares functions. Other extensions hide none of its names.
    /// </param>
    internal ExtensionSet WithAll(ExtensionList? setting = null)
    {
        setting ??= ExtensionList.None;
        string[] labels =
        [
            .. _available
                .Select(static each => each.Label)
                .OrderBy(label => setting.Labels.Contains(label, StringComparer.Ordinal))
                .Reverse()
                .DistinctBy(static label => label.Split('@')[0], StringComparer.Ordinal)
                .Reverse(),
        ];
        return new(_available, setting.WithLabels(labels), labels);
    }

    /// <summary>Returns the extension whose function or module SQL can use, given its name in lower case.</summary>
    internal LoadedExtension? ProviderOf(string name) => _providers.GetValueOrDefault(name);

    /// <summary>Whether SQL can use an extension's function or module, given its name in lower case.</summary>
    internal bool Provides(string name) => ProviderOf(name) is not null;

    /// <summary>Registers the extensions' callable functions and modules on a connection.</summary>
    /// <exception cref="SqliteLibraryException">A file can't be loaded.</exception>
    /// <exception cref="SqliteException">An extension reported an error.</exception>
    internal void AddTo(SqliteConnection connection)
    {
        connection.Extensions = this;
        foreach (LoadedExtension extension in Active)
        {
            if (extension.IsWhole)
            {
                extension.Code.AddTo(connection, filter: null);
                foreach (string shared in extension.Names.Where(name => !Provides(name)))
                {
                    Remove(connection, shared, extension.Overloads[shared]);
                }
            }
            else
            {
                var filter = ExtensionFilter.Of(extension, name => ProviderOf(name) == extension);
                extension.Code.AddTo(connection, filter with { Declared = Enabled.DeclaredFor(extension.Label) });
            }
        }
    }

    /// <summary>Makes queries that need one of the <see cref="MissingCollations"/> fail on a connection.</summary>
    /// <remarks>
    /// Registering a collation without a function deletes it (https://sqlite.org/c3ref/create_collation.html). SQLite
    /// can't work without <c>BINARY</c>, so the caller must reject all queries if that one is missing.
    /// </remarks>
    /// <exception cref="SqliteException">SQLite ran out of memory.</exception>
    internal unsafe void RemoveMissingCollations(SqliteConnection connection)
    {
        foreach (string name in MissingCollations.Where(static each => each != DefaultCollation))
        {
            fixed (byte* text = SqliteLibrary.Terminated(name))
            {
                int code = connection.Library.CreateCollationV2(connection.Handle, text, Utf8, 0, null, 0);
                if (code != ResultCode.Ok)
                {
                    throw connection.Failed(code);
                }
            }
        }
    }

    /// <summary>Returns why SQL can't call an extension's function; null if it can, or if none has it.</summary>
    internal string? WhyNoFunction(string name) =>
        WhyShared(name)
        ?? FirstReason(each =>
            Provides(name) ? null
            : each.Unmarked.Contains(name)
                ? $"{each.Label} doesn't mark it as deterministic and innocuous. If it is both, an administrator can "
                    + $"declare it as {each.Label}:{name} in the setting extensions"
            : each.ExcludedFunctions.GetValueOrDefault(name)
        );

    /// <summary>Returns why SQL can't use an extension's module; null if it can, or if none has it.</summary>
    internal string? WhyNoModule(string name) =>
        FirstReason(each =>
            each.ExcludedModules.Contains(name)
                ? $"it is a virtual table module of {each.Label}, and Graft can replicate only those of sqlite-vec"
                : null
        ) ?? WhyShared(name);

    /// <summary>Adds the reason to an error of SQLite about a name that was excluded.</summary>
    internal string Explain(string message)
    {
        if (Enabled.Labels.Count == 0 || message.Split(": ") is not [.., var error, var quoted])
        {
            return message;
        }

        // A table has its schema as a prefix, and the function of a stored expression ends with "()".
        string name = NameText.Fold(quoted.Split('.')[^1].TrimEnd('(', ')'));
        string? reason = error switch
        {
            "no such function" or "unknown function" => WhyNoFunction(name),
            "no such table" or "no such module" => WhyNoModule(name),
            "no such collation sequence" => FirstReason(each =>
                each.Collations.Contains(name)
                    ? $"it is a collation of {each.Label}, without which a node couldn't check its snapshots"
                    : null
            ),
            _ => null,
        };
        return reason is null ? message : $"{message}; {Describe(name, reason)}";
    }

    /// <summary>Words the exclusion of a name for a client.</summary>
    internal static string Describe(string name, string reason) =>
        $"{name} is excluded, because {reason}; see graft help extensions";

    /// <exception cref="ReadFailedException">This node lacks an extension, so the caller must try another.</exception>
    internal void ThrowIfIncomplete()
    {
        if (Problem is not null)
        {
            throw new ReadFailedException(RejectReason.ApplyHalted, $"{Problem} Until then, use another node.");
        }
    }

    /// <summary>Checks that a snapshot's indexes weren't built by another version of an active extension.</summary>
    /// <exception cref="ReadFailedException">The setting has changed, and the connection is to be replaced.</exception>
    internal void ThrowIfReplaced(SqliteConnection snapshot)
    {
        if (
            Active.Count > 0
            && snapshot.Scalar(ExtensionList.Query) is var stored
            && stored != Enabled.ToString()
            && ExtensionList.TryParse(stored)?.Includes(Enabled) != true
        )
        {
            throw new ReadFailedException(
                RejectReason.Overloaded,
                "The database's extensions are changing. Try again."
            );
        }
    }

    // Registering a name without an implementation deletes it.
    private static unsafe void Remove(SqliteConnection connection, string name, IEnumerable<FunctionOverload> overloads)
    {
        SqliteLibrary library = connection.Library;
        fixed (byte* text = SqliteLibrary.Terminated(name))
        {
            int code = library.CreateModule(connection.Handle, text, 0, 0, 0);
            foreach ((int count, int encoding, _, _) in overloads)
            {
                code =
                    code == ResultCode.Ok
                        ? library.CreateFunctionV2(connection.Handle, text, count, encoding, 0, null, 0, 0, 0)
                        : code;
            }

            if (code != ResultCode.Ok)
            {
                throw connection.Failed(code);
            }
        }
    }

    private string? FirstReason(Func<LoadedExtension, string?> find) =>
        Active.Select(find).OfType<string>().FirstOrDefault();

    private string? WhyShared(string name) =>
        _shared.GetValueOrDefault(name) is [var first, var second, ..] ? $"both {first} and {second} define it" : null;
}
