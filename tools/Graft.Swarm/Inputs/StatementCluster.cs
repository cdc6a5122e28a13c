using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Three nodes that replicate statements. The first node applies inputs one at a time. The other two apply them in
/// batches, and the third also crashes or installs snapshots of the first.
/// </summary>
internal sealed class StatementCluster : IInputCluster
{
    private readonly List<(ReadOnlyMemory<byte> Command, ulong Number)> _batch = [];
    private readonly List<ReadOnlyMemory<byte>> _answers = [];
    private readonly InputMachine _second;
    private readonly InputMachine _third;

    internal StatementCluster(StoppedClock clock) =>
        (First, _second, _third) = (Create(clock), Create(clock), Create(clock));

    public InputMachine First { get; }

    public int Pending => _batch.Count;

    public void Dispose()
    {
        First.Dispose();
        _second.Dispose();
        _third.Dispose();
    }

    public ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> command, ulong number)
    {
        ReadOnlyMemory<byte> answer = First.Apply([(command, number)])[0];
        First.Commit(number);
        _batch.Add((command, number));
        _answers.Add(answer);
        return answer;
    }

    public void CatchUp(InputStep step)
    {
        ulong last = _batch[^1].Number;
        CompareAnswers("the second node", _second.Apply(_batch));
        _second.Commit(last);
        if (step.Installs)
        {
            _third.Install(First.Image(), last);
        }
        else
        {
            if (step.Restarts)
            {
                _third.Apply(_batch);
                _third.Restart();
            }

            CompareAnswers("the third node", _third.Apply(_batch));
            _third.Commit(last);
        }

        _batch.Clear();
        _answers.Clear();
        UInt128 digest = First.Digest();
        CompareRows("the second node", _second, digest);
        CompareRows("the third node", _third, digest);
    }

    private static InputMachine Create(StoppedClock clock)
    {
        var machine = new InputMachine(clock);
        machine.Apply([(machine.Proposal, 0)]);
        machine.Commit(0);
        return machine;
    }

    private static string Show(ReadOnlyMemory<byte> bytes)
    {
        SqlAnswer answer = SqlWire.DecodeAnswer(bytes);
        return $"{answer.Steps} steps {answer.Refusal}\n{AnswerText.Of(answer.Results)}";
    }

    private void CompareAnswers(string who, ReadOnlyMemory<byte>[] answers)
    {
        for (int i = 0; i < answers.Length; i++)
        {
            if (!answers[i].Span.SequenceEqual(_answers[i].Span))
            {
                throw new InputFault(
                    $"{who} returned a different result for input {_batch[i].Number}\n--- the first node\n"
                        + $"{Show(_answers[i])}\n--- {who}\n{Show(answers[i])}"
                );
            }
        }
    }

    private void CompareRows(string who, InputMachine other, UInt128 expected)
    {
        if (other.Digest() != expected && Contents.Difference(First.Ask, other.Ask) is { } difference)
        {
            throw new InputFault($"{who} has different rows than the first node\n{difference}");
        }
    }
}
