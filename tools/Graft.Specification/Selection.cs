using System.Globalization;

namespace Graft.Specification;

/// <summary>Selects the tests to run.</summary>
internal sealed class Selection
{
    private readonly List<string> _words = [];
    private bool _isSample;
    private (int Number, int Count) _part = (1, 1);

    private Selection() { }

    /// <summary>Whether all tests are selected.</summary>
    internal bool IsWhole => !_isSample && _words.Count == 0 && _part.Count == 1;

    /// <summary>Parses the command line arguments.</summary>
    /// <returns>Null if an argument is invalid.</returns>
    internal static Selection Read(IEnumerable<string> arguments)
    {
        var selection = new Selection();
        foreach (string argument in arguments)
        {
            if (argument == "--sample")
            {
                selection._isSample = true;
            }
            else if (!argument.StartsWith('-'))
            {
                selection._words.Add(argument);
            }
            else if (!selection.TakePart(argument))
            {
                return null;
            }
        }

        return selection;
    }

    /// <summary>Whether to run a test, given its class and method, such as <c>FindTests.Find_int_key</c>.</summary>
    internal bool Wants(string test)
    {
        string type = test.Split('.')[0];
        return (!_isSample || Sample.Classes.Contains(type))
            && (_words.Count == 0 || _words.Exists(word => test.Contains(word, StringComparison.OrdinalIgnoreCase)))
            && type.Aggregate(0U, static (sum, letter) => unchecked((sum * 31) + letter)) % _part.Count
                == _part.Number - 1;
    }

    private bool TakePart(string argument)
    {
        const string Option = "--part=";
        string[] numbers = argument.StartsWith(Option, StringComparison.Ordinal)
            ? argument[Option.Length..].Split('/')
            : [];
        if (
            numbers is not [var first, var second]
            || !int.TryParse(first, CultureInfo.InvariantCulture, out int number)
            || !int.TryParse(second, CultureInfo.InvariantCulture, out int count)
            || number < 1
            || number > count
        )
        {
            return false;
        }

        _part = (number, count);
        return true;
    }
}
