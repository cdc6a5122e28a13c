using System.Text;

namespace Graft.Sqlite.Tests;

public sealed class ParameterBinderTests : IDisposable
{
    private readonly SqliteConnection _connection = SqliteConnection.Open(
        SqliteLibrary.Load(null),
        ":memory:",
        OpenFlags.ReadWrite | OpenFlags.Create,
        vfs: null
    );

    private readonly ParameterBinder _binder = new(SqlErrors.Standard);

    public void Dispose() => _connection.Dispose();

    [Fact]
    public void Binding_by_name_takes_linear_work()
    {
        List<int> numbers = [.. Enumerable.Range(0, 1000)];
        using SqliteStatement statement = _connection.Prepare($"SELECT @p{string.Join(", @p", numbers)}");
        numbers.ForEach(i => Add($"p{999 - i}", 999 - i));
        ReadOnlyMemory<byte> names = statement.ParameterNames;

        Assert.True(_binder.TryBind(statement) && statement.StepOrThrow());

        Assert.Equal(numbers, numbers.Select(i => (int)statement.Integer(i)));
        Assert.InRange(_binder.Comparisons, 1000, 2000);
        Assert.True(names.Span == statement.ParameterNames.Span, "The names were read from SQLite again.");
    }

    [Theory]
    [InlineData(":a, ?, :a, @a, $a, ?2, ?9, :b, ?1, ?")]
    [InlineData("$a::b, $a(;'), :é, #c, ?007, @1")]
    [InlineData("':a', 1 AS \"@b\", 2 AS [$c], 3 AS d$e, /* :f */ :g -- :h\n, x'3a', :f")]
    public void The_names_of_many_parameters_are_those_that_SQLite_reports(string list)
    {
        string many = string.Join(", ", Enumerable.Range(0, 300).Select(static i => i % 2 == 0 ? "?" : $"@p{i}"));
        using SqliteStatement statement = _connection.Prepare($"SELECT {list}, {many}, {list}; SELECT :other");

        IEnumerable<string> expected = Enumerable
            .Range(1, statement.ParameterCount)
            .Select(position => statement.FullParameterName(position) is [not '?', .. var name] ? name : "");

        Assert.Equal([.. expected, ""], Encoding.UTF8.GetString(statement.ParameterNames.Span).Split('\0'));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void The_first_value_of_a_name_applies_and_no_value_outlasts_its_item(int unused)
    {
        using SqliteStatement statement = _connection.Prepare("SELECT :a || ? || $a || ?4 || @A");

        Assert.Equal("13152", Run("a", "A", "", "a", ""));
        Assert.Equal("41423", Run("", "", "A", "a"));
        Assert.Equal("parameter A has no value", Run("a", "", ""));

        string? Run(params string[] names)
        {
            statement.Reset();
            _binder.Clear();
            foreach ((int index, string name) in names.Concat(Enumerable.Repeat("other", unused)).Index())
            {
                Add(name, index + 1);
            }

            return _binder.TryBind(statement) && statement.StepOrThrow()
                ? Encoding.UTF8.GetString(statement.Bytes(0))
                : _binder.Message;
        }
    }

    private void Add(string name, int value) => _binder.Add(Encoding.UTF8.GetBytes(name), SqlValue.FromInteger(value));
}
