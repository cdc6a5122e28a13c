using Graft.Consensus;

namespace Graft.Archive.Tests;

public sealed class GroupHistoryTests
{
    private const int Histories = 2000;

    [Fact]
    public void Each_entry_is_either_restorable_or_reported_missing() =>
        ForAll(static model =>
        {
            GroupHistory history = model.History;
            if (history.Known is not { } known)
            {
                Assert.Empty(model.Pieces);
                Assert.Empty(model.Bases);
                return;
            }

            for (ulong index = known.First.Value; index <= known.Last.Value; index++)
            {
                bool can = model.CanRestore((int)index);
                int restorable = history.Restorable.Count(range => range.Contains(new(index)));
                MissingRestorePoints[] missing = [.. history.Missing.Where(each => each.Entries.Contains(new(index)))];

                Assert.Equal((can ? 1 : 0, can ? 0 : 1), (restorable, missing.Length));
                Assert.All(missing, each =>
                    Assert.Equal(!model.Has((int)index), each.Lacking.Any(range => range.Contains(new(index))))
                );
            }
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Each_restorable_entry_has_a_plan_that_reaches_it() =>
        ForAll(static model =>
        {
            for (int index = 1; index <= model.Last; index++)
            {
                RestorePlanResult answer = model.History.PlanTo(new LogIndex((ulong)index));

                bool isKnown = model.History.Known is { } known && known.Contains(new((ulong)index));
                Assert.Equal(isKnown && model.CanRestore(index), answer.Plan is not null);
                Assert.Equal(answer.Plan is not null, answer.Obstacle == RestoreObstacle.None);
                if (answer.Plan is { } plan)
                {
                    Assert.Equal(index, model.Run(plan));
                }
            }
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_plan_for_a_time_ends_before_the_first_later_entry() =>
        ForAll(static model =>
        {
            for (int second = model.Seconds.Min(); second <= model.Seconds.Max() + 1; second++)
            {
                int later = Array.FindIndex(model.Seconds, 1, each => each > second);
                RestorePlanResult answer = model.History.PlanTo(HistoryModel.At(second));

                if (answer.Plan is { IsEnd: false } plan)
                {
                    Assert.Equal(later - 1, model.Run(plan, second));
                }
                else if (answer.Plan is { } all)
                {
                    Assert.Equal(model.History.Known!.Value.Last.Value, (ulong)model.Run(all, second));
                }
                else if (answer.Obstacle == RestoreObstacle.Missing)
                {
                    Assert.Contains(model.History.Missing, each => each == answer.Missing);
                }
            }
        });

    [Fact]
    public void A_time_is_refused_only_if_something_is_missing_before_the_next_later_entry() =>
        ForAll(static model =>
        {
            for (int second = model.Seconds.Min(); second <= model.Seconds.Max(); second++)
            {
                int later = Array.FindIndex(model.Seconds, 1, each => each > second);
                if (later > 1 && model.CanRestore(later) && model.CanRestore(later - 1) && model.Has(later))
                {
                    Assert.NotNull(model.History.PlanTo(HistoryModel.At(second)).Plan);
                }
            }
        });

    [Fact]
    public void Corrupt_objects_are_excluded_from_the_history() =>
        ForAll(
            static model =>
            {
                foreach (ArchivedSegment damaged in model.Pieces)
                {
                    GroupHistory without = model.History.Without(damaged.Object.ToString());

                    Assert.DoesNotContain(damaged, without.Pieces);
                    Assert.Equal(model.Pieces.Count(piece => piece.Object != damaged.Object), without.Pieces.Count);
                }

                foreach (ArchivedBase damaged in model.Bases)
                {
                    string part = new BasePartName(damaged.Name, 0, BytesOfAll: null).ToString();

                    Assert.DoesNotContain(damaged, model.History.Without(part).Bases);
                }
            },
            histories: 100
        );

    [Fact]
    public void A_gap_is_bounded_by_the_times_of_its_neighbours()
    {
        ArchivedSegment[] pieces = [Piece(1, 10, second: 10), Piece(14, 20, second: 20)];
        ArchivedBase later = new(
            new(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 17), HistoryModel.At(18), 5),
            1,
            10,
            10
        );

        var history = new GroupHistory(Sample.Group, Sample.Epoch, pieces, [later], []);

        MissingRestorePoints missing = Assert.Single(history.Missing);
        Assert.Equal(new IndexRange(new(11), new(16)), missing.Entries);
        Assert.Equal([new IndexRange(new(11), new(13))], missing.Lacking);
        Assert.Equal((HistoryModel.At(10), HistoryModel.At(18)), (missing.After, missing.Before));
        Assert.Equal([new(new(1), new(10)), new IndexRange(new(17), new(20))], history.Restorable);
    }

    private static ArchivedSegment Piece(ulong first, ulong last, int second) =>
        new(Sample.Tail(first), new(first), new(last), HistoryModel.At(second), Bytes: 1);

    private static void ForAll(Action<HistoryModel> check, int histories = Histories)
    {
        for (int seed = 0; seed < histories; seed++)
        {
            try
            {
                check(new HistoryModel(seed));
            }
            catch (Exception failed)
            {
                throw new InvalidOperationException($"Seed {seed} breaks the rule. {failed.Message}", failed);
            }
        }
    }
}
