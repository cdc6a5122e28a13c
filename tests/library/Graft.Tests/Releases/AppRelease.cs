using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Tests;

/// <summary>A release of an application whose state lists the meaning of each command, one per line.</summary>
/// <param name="CreateMachine">Creates the state machine.</param>
/// <param name="Contract">The contract of the command type.</param>
/// <param name="Commands">The commands that the release always sends.</param>
/// <param name="Additions">The commands that use what the release has added.</param>
internal sealed record AppRelease(
    Func<IStateMachine> CreateMachine,
    CommandContract Contract,
    SentCommand[] Commands,
    SentCommand[] Additions
)
{
    /// <summary>The number of ways in which <see cref="Types{T}.Build"/> can nest a type in a command.</summary>
    internal const int Nestings = 4;

    /// <summary>Describes a release by the type that an edit changes.</summary>
    /// <param name="describe">Returns the meaning of a value, which must be comparable across releases.</param>
    /// <param name="commands">The values that the release always sends.</param>
    internal static Types<T> Of<T>(Func<T, FormattableString> describe, params T[] commands) =>
        new(value => FormattableString.Invariant(describe(value)), commands, []);

    internal abstract record Types
    {
        internal abstract AppRelease Build(int nesting);
    }

    internal sealed record Types<T>(Func<T, string> Describe, T[] Commands, T[] Additions) : Types
    {
        internal Types<T> Adding(params T[] additions) => this with { Additions = additions };

        internal override AppRelease Build(int nesting) =>
            nesting switch
            {
                0 => Build(static value => value, static command => command),
                1 => Build(static value => new Box<T>(value), static command => command.Value),
                2 => Build(static value => new Box<T[]>([value, value]), static command => command.Value[1]),
                _ => Build(
                    static value => new Tree<T>([], new Tree<T>(new() { ["key"] = [value] }, null)),
                    static command => command.Next!.Values["key"][0]
                ),
            };

        private AppRelease Build<TCommand>(Func<T, TCommand> wrap, Func<TCommand, T> unwrap)
        {
            JsonTypeInfo<TCommand> json = JsonSerializerOptions.Web.GetTypeInfo<TCommand>();
            JsonTypeInfo<string> results = JsonSerializerOptions.Web.GetTypeInfo<string>();
            var codec = new CommandCodec<TCommand>(json);
            return new AppRelease(
                () =>
                    new TypedStateMachine<TCommand, string>(
                        new Journal<TCommand>(command => Describe(unwrap(command))),
                        json,
                        results
                    ),
                codec.Contract,
                Array.ConvertAll(Commands, Write),
                Array.ConvertAll(Additions, Write)
            );

            SentCommand Write(T value) => new(codec.Write(wrap(value)), Describe(value));
        }
    }

    internal sealed record Box<T>(T Value);

    internal sealed record Tree<T>(
        Dictionary<string, List<T>> Values,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] Tree<T>? Next
    );

    // The snapshot is plain text, so every release can load it, and only the command history can refuse one.
    private sealed class Journal<T>(Func<T, string> describe) : IStateMachine<T, string>, IRemoteQueries<int, string>
    {
        private StringBuilder _lines = new();

        public string Apply(T command, AppliedAt at)
        {
            _lines.Append(describe(command)).Append('\n');
            return describe(command);
        }

        public string Answer(int query) => _lines.ToString();

        public void Save(Stream snapshot) => snapshot.Write(Encoding.UTF8.GetBytes(_lines.ToString()));

        public void Load(Stream snapshot)
        {
            using var reader = new StreamReader(snapshot, leaveOpen: true);
            _lines = new StringBuilder(reader.ReadToEnd());
        }
    }
}

/// <summary>A serialized command, and what its sender means by it.</summary>
internal sealed record SentCommand(byte[] Bytes, string Meaning);
