using System.Collections.Concurrent;
using Graft.Testing;

namespace Graft.Network.Tests.Sockets;

/// <summary>Tests which work the thread that read a message runs inline, and which it hands off.</summary>
public sealed class InlineWorkTests
{
    private static readonly TimeSpan Patience = HangLimit.Duration;

    [Fact]
    public void Urgent_work_runs_first_then_one_more_item_and_the_rest_is_handed_off() =>
        OnThread(() =>
        {
            var done = new List<string>();
            var passedOn = new List<string>();
            Piece Long(string name, bool isUrgent = false) =>
                new(() => done.Add(name), isUrgent) { PassedOn = () => passedOn.Add(name) };

            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
                InlineWork.TryAdd((ILongWork)Long("apply one"));
                InlineWork.TryAdd((ILongWork)Long("flush", isUrgent: true));
                InlineWork.TryAdd((ILongWork)Long("apply two"));
                InlineWork.TryAdd((IThreadPoolWorkItem)Long("send"));
                Assert.Empty(done);
            }

            Assert.Equal(["send", "flush", "apply two"], done);
            Assert.Equal(["apply one"], passedOn);
        });

    [Fact]
    public void Work_triggered_by_a_flush_runs_on_the_same_thread() =>
        OnThread(() =>
        {
            var done = new List<string>();
            var flush = new Piece(
                () =>
                {
                    using (InlineWork.Gather())
                    {
                        InlineWork.TryAdd((ILongWork)new Piece(() => done.Add("apply")));
                        InlineWork.TryAdd((IThreadPoolWorkItem)new Piece(() => done.Add("acknowledge")));
                    }

                    done.Add("flush");
                },
                isUrgent: true
            );

            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
                InlineWork.TryAdd((ILongWork)flush);
            }

            Assert.Equal(["flush", "acknowledge", "apply"], done);
        });

    [Fact] // the thread's caller is waiting
    public void Outside_of_an_event_long_work_is_left_to_others() =>
        OnThread(() =>
        {
            int passedOn = 0;

            using (InlineWork.Gather())
            {
                InlineWork.TryAdd(
                    (ILongWork)
                        new Piece(() => Assert.Fail("The work must not run inline.")) { PassedOn = () => passedOn++ }
                );
            }

            Assert.Equal(1, passedOn);
        });

    [Fact] // application code may block on work that it started
    public void Application_code_runs_outside_gathering_and_its_own_work_runs_at_once() =>
        OnThread(() =>
        {
            bool? wasGathering = null;
            bool isDone = false;
            var application = new Piece(() =>
            {
                wasGathering = InlineWork.IsGathering;
                using (InlineWork.Gather())
                {
                    InlineWork.TryAdd((IThreadPoolWorkItem)new Piece(() => isDone = true));
                }

                Assert.True(isDone);
            });

            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
                InlineWork.TryAdd((ILongWork)application);
            }

            Assert.Equal((false, true), (wasGathering, isDone));
            Assert.False(InlineWork.IsGathering);
        });

    [Fact]
    public void Beyond_512_pieces_of_short_work_other_threads_do_the_rest() =>
        OnThread(() =>
        {
            const int Pieces = 600;
            var threads = new ConcurrentQueue<int>();
            using var all = new CountdownEvent(Pieces);

            using (InlineWork.Gather())
            {
                for (int i = 0; i < Pieces; i++)
                {
                    InlineWork.TryAdd(
                        (IThreadPoolWorkItem)
                            new Piece(() =>
                            {
                                threads.Enqueue(Environment.CurrentManagedThreadId);
                                all.Signal();
                            })
                    );
                }
            }

            Assert.True(all.Wait(Patience, TestContext.Current.CancellationToken));
            Assert.Equal(512, threads.Count(thread => thread == Environment.CurrentManagedThreadId));
        });

    [Fact]
    public void Work_that_keeps_triggering_itself_leaves_the_thread_after_64_runs() =>
        OnThread(() =>
        {
            int runsHere = 0;
            int thread = Environment.CurrentManagedThreadId;
            using var left = new SemaphoreSlim(0);
            void Run()
            {
                if (thread == Environment.CurrentManagedThreadId)
                {
                    InlineWork.TryAdd((IThreadPoolWorkItem)new Piece(Run));
                    runsHere++;
                }
                else
                {
                    left.Release();
                }
            }

            using (InlineWork.Gather())
            {
                InlineWork.TryAdd((IThreadPoolWorkItem)new Piece(Run));
            }

            Assert.True(left.Wait(Patience, TestContext.Current.CancellationToken));
            Assert.Equal(64, runsHere);
        });

    [Fact] // long work may call the application or wait for the disk
    public void A_node_thread_keeps_its_short_work_and_hands_off_all_long_work() =>
        OnThread(() =>
        {
            var ran = new ConcurrentQueue<(string Name, int Thread)>();
            using var passedOn = new CountdownEvent(2);
            Piece Named(string name, bool isUrgent = false) =>
                new(() => ran.Enqueue((name, Environment.CurrentManagedThreadId)), isUrgent)
                {
                    PassedOn = () => passedOn.Signal(),
                };

            NodeThreads.Post(
                new Piece(() =>
                {
                    Named("turn").Execute();
                    InlineWork.TryAdd((ILongWork)Named("flush", isUrgent: true));
                    InlineWork.TryAdd((ILongWork)Named("apply"));
                    InlineWork.TryAdd((IThreadPoolWorkItem)Named("send"));
                })
            );

            Assert.True(passedOn.Wait(Patience, TestContext.Current.CancellationToken));
            Assert.Equal(["turn", "send"], ran.Select(static each => each.Name));
            Assert.Single(ran.DistinctBy(static each => each.Thread));
        });

    [Fact]
    public void Short_work_that_is_handed_off_together_precedes_the_work_that_it_triggers() =>
        OnThread(() =>
        {
            var done = new ConcurrentQueue<string>();
            using var sent = new CountdownEvent(3);
            void Turn()
            {
                done.Enqueue($"turn on {Thread.CurrentThread.Name}");
                InlineWork.TryAdd((IThreadPoolWorkItem)new Piece(Send));
            }

            void Send()
            {
                done.Enqueue("send");
                sent.Signal();
            }

            using (InlineWork.Gather())
            {
                for (int i = 0; i < 3; i++)
                {
                    InlineWork.TryAdd((IThreadPoolWorkItem)new Piece(Turn));
                }

                InlineWork.PassOnShort();
            }

            Assert.True(sent.Wait(Patience, TestContext.Current.CancellationToken));
            Assert.Equal([.. Enumerable.Repeat("turn on graft-node", 3), .. Enumerable.Repeat("send", 3)], done);
        });

    // Uses a dedicated thread without the test's context. A pool thread might run the work that is queued to the pool.
    internal static void OnThread(Action test)
    {
        Exception? failure = null;
        var thread = new Thread(() => failure = Record.Exception(test)) { IsBackground = true };
        thread.UnsafeStart();
        Assert.True(thread.Join(2 * Patience));
        Assert.Null(failure);
    }

    internal sealed class Piece(Action work, bool isUrgent = false) : ILongWork
    {
        public bool IsUrgent => isUrgent;

        internal Action? PassedOn { get; init; }

        public void Execute() => work();

        public void PassOn() => PassedOn?.Invoke();
    }
}
